<?php
/** Check a request from an order's page, and pass it to Sarvex. */

namespace Sarvex;

defined( 'ABSPATH' ) || exit;

/** Return the order, if the user may use WooCommerce's own refund buttons on it. */
function requested_order(): \WC_Order {
	if ( ! check_ajax_referer( 'order-item', 'security', false ) ) {
		wp_send_json( rejected( __( 'This page has expired. Reload it.', 'sarvex' ) ) );
	}
	$order = wc_get_order( (int) posted( 'order_id' ) );
	if ( ! sarvex_id( $order ) || ! current_user_can( 'edit_shop_orders' ) || ! current_user_can( 'edit_others_shop_orders' ) ) {
		wp_send_json( rejected( __( 'You cannot refund this order via Sarvex.', 'sarvex' ) ) );
	}
	if ( $order->has_status( 'trash' ) ) {
		wp_send_json( rejected( __( 'Restore this order from the trash first.', 'sarvex' ) ) );
	}
	return $order;
}

function posted( string $name ): string {
	return sanitize_text_field( wp_unslash( $_POST[ $name ] ?? '' ) );
}

/**
 * Return Sarvex's response, or a rejected or unknown result. Only Sarvex itself proves an outcome.
 *
 * The timeout is in seconds. Many hosts end a request after 30.
 */
function call_sarvex( \WC_Order $order, string $route, array $request, int $timeout = 25 ): array {
	$no_key = __( 'This plugin has no key that Sarvex accepts. Download the plugin again from the Store page in Sarvex.', 'sarvex' );
	if ( ! setting( 'key' ) ) {
		return rejected( $no_key );
	}
	$request += array(
		// Unlike home_url(), the option does not change with the user's language.
		'site'        => get_option( 'home' ),
		'environment' => wp_get_environment_type(),
		'stored_id'   => (string) $order->get_id(),
	);
	$response = wp_remote_post(
		setting( 'url' ) . '/woocommerce/orders/' . rawurlencode( sarvex_id( $order ) ) . "/$route",
		array(
			'timeout'     => $timeout,
			'redirection' => 0,
			'headers'     => array( 'Authorization' => 'Bearer ' . setting( 'key' ), 'Content-Type' => 'application/json' ),
			'body'        => wp_json_encode( $request ),
		)
	);
	$status   = wp_remote_retrieve_response_code( $response );
	$body     = (array) json_decode( wp_remote_retrieve_body( $response ), true );
	if ( in_array( $body['object'] ?? '', array( 'refund_result', 'order_status' ), true ) ) {
		return map_deep( $body, fn( $value ) => is_string( $value ) ? with_prices( $order, $value ) : $value );
	}
	if ( $status < 500 && 0 === strpos( $body['type'] ?? '', 'urn:sarvex:problem:' ) ) {
		return rejected( 401 === $status ? $no_key : $body['detail'] );
	}
	return unknown( is_wp_error( $response ) ? $response->get_error_message() : "HTTP $status" );
}

function rejected( string $reason ): array {
	return array( 'status' => 'rejected', 'reason' => $reason, 'message' => "$reason " . __( 'This attempt refunded nothing.', 'sarvex' ) );
}

function unknown( string $cause ): array {
	/* translators: %s: a network error */
	$message = __( 'There is no result (%s), so the buyer may or may not have been refunded. Do not refund another way. You can press the button again: it will not refund twice.', 'sarvex' );
	return array( 'status' => 'unknown', 'message' => sprintf( $message, $cause ) );
}

/** Rewrite Sarvex's amounts, such as "1,234.50 USD", in the shop's format. */
function with_prices( \WC_Order $order, string $text ): string {
	$pattern = '/(?<![\d.,])(\d{1,3}(?:,\d{3})*(?:\.\d+)?) ' . preg_quote( $order->get_currency(), '/' ) . '\b/';
	return preg_replace_callback( $pattern, fn( $found ) => price( $order, (float) str_replace( ',', '', $found[1] ) ), $text );
}

/** Return plain text. It is never rounded, even if the shop hides decimals. */
function price( \WC_Order $order, float $amount ): string {
	$needed = strlen( rtrim( substr( decimal( $amount ), -6 ), '0' ) );
	$format = array( 'currency' => $order->get_currency(), 'decimals' => max( wc_get_price_decimals(), $needed ) );
	return html_entity_decode( wp_strip_all_tags( wc_price( $amount, $format ) ), ENT_QUOTES, 'UTF-8' );
}

function decimal( $amount ): string {
	return number_format( (float) $amount, 6, '.', '' );
}
