<?php
/**
 * Ask Sarvex for a refund.
 *
 * The plugin never records a refund, and keeps no state. Sarvex recognises a repeated request, and
 * writes the refund to the shop once the provider has confirmed it.
 */

namespace Sarvex;

defined( 'ABSPATH' ) || exit;

add_action( 'wp_ajax_sarvex_refund', 'Sarvex\refund' );
add_action( 'wp_ajax_sarvex_send_owed', 'Sarvex\send_owed' );
add_action( 'wp_ajax_sarvex_is_recorded', 'Sarvex\report_if_recorded' );

function refund(): void {
	$order = requested_order();
	if ( refunds_changed( $order ) ) {
		/* translators: %s: an amount */
		$reason = __( 'This page is out of date: the order now has refunds of %s. Reload it and check them.', 'sarvex' );
		wp_send_json( rejected( sprintf( $reason, price( $order, (float) $order->get_total_refunded() ) ) ) );
	}
	/* translators: %s: an amount */
	$note = sprintf( __( 'Asked Sarvex to refund %s. It appears under the items once it is confirmed.', 'sarvex' ), price( $order, (float) posted( 'amount' ) ) );
	report_result( $order, call_sarvex( $order, 'refund', refund_request( $order ) ), $note );
}

function send_owed(): void {
	$order  = requested_order();
	$result = call_sarvex( $order, 'send-owed', array( 'key' => posted( 'key' ), 'amount' => (int) posted( 'amount' ) ) );
	/* translators: %s: an amount */
	report_result( $order, $result, sprintf( __( 'Asked Sarvex to send the %s owed.', 'sarvex' ), posted( 'money' ) ) );
}

/** The note names the user, because the refund itself will be in the name of Sarvex's. */
function report_result( \WC_Order $order, array $result, string $note ): void {
	if ( in_array( $result['status'], array( 'refunded', 'pending', 'unknown' ), true ) ) {
		$order->add_order_note( esc_html( $note ), 0, true );
	}
	wp_send_json( $result );
}

/** WooCommerce sets the status last. A page that was loaded before then would save the old one. */
function report_if_recorded(): void {
	$order = requested_order();
	wp_send_json( refunds_changed( $order ) && ( $order->get_remaining_refund_amount() > 0 || $order->has_status( 'refunded' ) ) );
}

function refunds_changed( \WC_Order $order ): bool {
	return ! isset( $_POST['refunded'] ) || decimal( $order->get_total_refunded() ) !== decimal( posted( 'refunded' ) );
}

function refund_request( \WC_Order $order ): array {
	$entered = (array) json_decode( posted( 'lines' ), true );
	$lines   = array();
	foreach ( $order->get_items() as $id => $item ) {
		$product = $item->get_product();
		$lines[] = array(
			'id'           => $id,
			'product_id'   => $item->get_product_id(),
			'variation_id' => $item->get_variation_id(),
			'sku'          => (string) ( $product ? $product->get_sku() : $item->get_meta( 'SKU' ) ),
			'name'         => $item->get_name(),
			'quantity'     => $entered[ $id ]['quantity'] ?? 0,
			'amount'       => decimal( $entered[ $id ]['amount'] ?? 0 ),
		);
	}
	$fees = array();
	foreach ( $order->get_items( 'fee' ) as $id => $fee ) {
		$fees[] = array( 'name' => $fee->get_name(), 'amount' => decimal( $entered[ $id ]['amount'] ?? 0 ) );
	}
	$shipping = 0;
	foreach ( array_keys( $order->get_items( 'shipping' ) ) as $id ) {
		$shipping += (float) ( $entered[ $id ]['amount'] ?? 0 );
	}
	return array(
		'currency' => strtolower( $order->get_currency() ),
		'total'    => decimal( $order->get_total() ),
		'refunded' => decimal( posted( 'refunded' ) ),
		'amount'   => decimal( posted( 'amount' ) ),
		'lines'    => $lines,
		'fees'     => $fees,
		'shipping' => decimal( $shipping ),
		'restock'  => 'true' === posted( 'restock' ),
		'answers'  => array_map( 'sanitize_text_field', (array) wp_unslash( $_POST['answers'] ?? array() ) ),
		'reason'   => posted( 'reason' ),
	);
}
