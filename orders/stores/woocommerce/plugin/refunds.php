<?php
/**
 * Ask Sarvex for a refund.
 *
 * The plugin never records a refund, and keeps no state. Sarvex recognises a repeated request, and
 * writes the refund to the shop once the provider has confirmed it.
 */

namespace Sarvex;

defined( 'ABSPATH' ) || exit;

// Seconds. Many hosts end a request after 30.
const TIMEOUT = 25;

add_action( 'wp_ajax_sarvex_refund', 'Sarvex\refund' );
add_action( 'wp_ajax_sarvex_is_recorded', 'Sarvex\report_if_recorded' );

function refund(): void {
	$order = requested_order();
	$form  = wp_unslash( $_POST );
	if ( refunds_changed( $order ) ) {
		$refunded = wc_format_decimal( $order->get_total_refunded(), '' ) . ' ' . $order->get_currency();
		wp_send_json( rejected( "This page is out of date: the order now has refunds of $refunded. Reload it and check them." ) );
	}
	$result = send_refund( sarvex_id( $order ), refund_request( $order, $form ) );
	if ( in_array( $result['status'], array( 'refunded', 'pending', 'unknown' ), true ) ) {
		// The refund itself will be in the name of Sarvex's user.
		$amount = wc_price( (float) $form['amount'], array( 'currency' => $order->get_currency() ) );
		$order->add_order_note( "Asked Sarvex to refund $amount. It appears under the items once it is confirmed.", 0, true );
	}
	wp_send_json( $result );
}

/** WooCommerce sets the status last. A page that was loaded before then would save the old one. */
function report_if_recorded(): void {
	$order = requested_order();
	wp_send_json( refunds_changed( $order ) && ( $order->get_remaining_refund_amount() > 0 || $order->has_status( 'refunded' ) ) );
}

/** Return the order, if the user may use WooCommerce's own refund buttons on it. */
function requested_order(): \WC_Order {
	if ( ! check_ajax_referer( 'order-item', 'security', false ) ) {
		wp_send_json( rejected( 'This page has expired. Reload it.' ) );
	}
	$order = wc_get_order( (int) ( $_POST['order_id'] ?? 0 ) );
	if ( ! sarvex_id( $order ) || ! current_user_can( 'edit_shop_orders' ) || ! current_user_can( 'edit_others_shop_orders' ) ) {
		wp_send_json( rejected( 'You cannot refund this order via Sarvex.' ) );
	}
	if ( $order->has_status( 'trash' ) ) {
		wp_send_json( rejected( 'Restore this order from the trash first.' ) );
	}
	return $order;
}

function refunds_changed( \WC_Order $order ): bool {
	return decimal( $order->get_total_refunded() ) !== decimal( $_POST['refunded'] ?? -1 );
}

function refund_request( \WC_Order $order, array $form ): array {
	$entered = (array) json_decode( $form['lines'] ?? '', true );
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
		// Unlike home_url(), the option does not change with the user's language.
		'site'        => get_option( 'home' ),
		'environment' => wp_get_environment_type(),
		'stored_id'   => (string) $order->get_id(),
		'currency'    => strtolower( $order->get_currency() ),
		'total'       => decimal( $order->get_total() ),
		'refunded'    => decimal( $form['refunded'] ),
		'amount'      => decimal( $form['amount'] ?? 0 ),
		'lines'       => $lines,
		'fees'        => $fees,
		'shipping'    => decimal( $shipping ),
		'restock'     => 'true' === ( $form['restock'] ?? '' ),
		'answers'     => $form['answers'] ?? array(),
		'reason'      => trim( $form['reason'] ?? '' ),
	);
}

/** Return a status, a message and any questions. Only a response from Sarvex itself proves an outcome. */
function send_refund( string $order_id, array $request ): array {
	$response = wp_remote_post(
		URL . '/woocommerce/orders/' . rawurlencode( $order_id ) . '/refund',
		array(
			'timeout'     => TIMEOUT,
			'redirection' => 0,
			'headers'     => array( 'Authorization' => 'Bearer ' . KEY, 'Content-Type' => 'application/json' ),
			'body'        => wp_json_encode( $request ),
		)
	);
	$status   = wp_remote_retrieve_response_code( $response );
	$body     = (array) json_decode( wp_remote_retrieve_body( $response ), true );
	if ( 'refund_result' === ( $body['object'] ?? '' ) ) {
		return $body;
	}
	if ( $status < 500 && 0 === strpos( $body['type'] ?? '', 'urn:sarvex:problem:' ) ) {
		$revoked = "Sarvex no longer accepts this plugin's key. Download the plugin again from the Store page in Sarvex.";
		return rejected( 401 === $status ? $revoked : $body['detail'] );
	}
	$cause = is_wp_error( $response ) ? $response->get_error_message() : "HTTP $status";
	return array(
		'status'  => 'unknown',
		'message' => "Sarvex gave no result ($cause), so the buyer may or may not have been refunded. Do not refund another way. You can press the button again: it will not refund twice.",
	);
}

function rejected( string $reason ): array {
	return array( 'status' => 'rejected', 'message' => "$reason This attempt refunded nothing." );
}

function decimal( $amount ): string {
	return number_format( (float) $amount, 6, '.', '' );
}
