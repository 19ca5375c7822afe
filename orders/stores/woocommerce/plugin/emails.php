<?php
/** Stop two emails to buyers that Sarvex cannot avoid over the REST API. */

namespace Sarvex;

defined( 'ABSPATH' ) || exit;

add_filter( 'woocommerce_email_enabled_customer_processing_order', 'Sarvex\skip_second_confirmation', 10, 2 );
add_filter( 'woocommerce_email_enabled_customer_refunded_order', 'Sarvex\skip_empty_refund', 10, 3 );
add_filter( 'woocommerce_email_enabled_customer_partially_refunded_order', 'Sarvex\skip_empty_refund', 10, 3 );

/** WooCommerce confirms an order again when a shipping hold is lifted. */
function skip_second_confirmation( $is_enabled, $order = null ) {
	$is_repeat = sarvex_id( $order )
		&& doing_action( 'woocommerce_order_status_on-hold_to_processing_notification' )
		&& 'yes' === $order->get_meta( '_sarvex_repeats_email' );
	return $is_enabled && ! $is_repeat;
}

/** Sarvex restocks items with a refund of 0.00. */
function skip_empty_refund( $is_enabled, $order = null, $email = null ) {
	$is_empty = sarvex_id( $order ) && ! empty( $email->refund ) && ! (float) $email->refund->get_amount();
	return $is_enabled && ! $is_empty;
}
