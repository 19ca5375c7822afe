<?php
/** Show an order's holds and what the buyer is owed. A script fills the box, so the page never waits. */

namespace Sarvex;

defined( 'ABSPATH' ) || exit;

add_action( 'add_meta_boxes', 'Sarvex\add_box', 40, 2 );
add_action( 'wp_ajax_sarvex_status', 'Sarvex\report_status' );

function add_box( $screen, $post_or_order = null ): void {
	$order = function_exists( 'wc_get_order' ) ? wc_get_order( $post_or_order ) : null;
	if ( sarvex_id( $order ) && get_current_screen() ) {
		add_meta_box( 'sarvex-box', 'Sarvex', fn() => show_box( $order ), null, 'side', 'high' );
		// Start below the Update button, where staff see a hold without scrolling.
		$boxes = &$GLOBALS['wp_meta_boxes'][ get_current_screen()->id ]['side']['high'];
		$boxes = wp_array_slice_assoc( $boxes, array( 'woocommerce-order-actions', 'sarvex-box' ) ) + $boxes;
	}
}

function show_box( \WC_Order $order ): void {
	printf(
		'<div id="sarvex-sent" hidden><p role="alert"></p></div><div id="sarvex-status" aria-live="polite"></div><a href="%s" target="_blank" rel="noopener">%s</a>',
		esc_url( setting( 'url' ) . '/orders/' . rawurlencode( sarvex_id( $order ) ) ),
		esc_html__( 'Open this order in Sarvex', 'sarvex' )
	);
}

function report_status(): void {
	$status = call_sarvex( requested_order(), 'status', array( 'refresh' => 'true' === posted( 'refresh' ) ), 5 );
	wp_send_json( isset( $status['holds'] ) ? $status + array( 'html' => status_html( $status ) ) : $status );
}

function status_html( array $status ): string {
	$labels = array(
		'authorized' => __( 'Authorised, but not captured:', 'sarvex' ),
		'refunded'   => __( 'Refunded:', 'sarvex' ),
		'offline'    => __( 'Paid back another way:', 'sarvex' ),
		'pending'    => __( 'Refund not confirmed yet (do not repeat it):', 'sarvex' ),
		'disputed'   => __( 'Disputed:', 'sarvex' ),
		'failed'     => __( 'Owed after a failed refund:', 'sarvex' ),
		'unpaid'     => __( 'Taken off here, but not paid back:', 'sarvex' ),
		'due'        => __( 'Added here, for you to collect from the buyer:', 'sarvex' ),
	);
	$html   = '';
	if ( $status['holds'] ) {
		$holds = implode( '<br>', array_map( 'esc_html', $status['holds'] ) );
		$html  = sprintf( '<div class="notice inline notice-warning"><p><strong>%s</strong><br>%s</p></div>', esc_html__( 'On hold: do not ship.', 'sarvex' ), $holds );
	}
	foreach ( array_intersect_key( $labels, $status['amounts'] ) as $name => $label ) {
		$html .= sprintf( '<p>%s <strong>%s</strong></p>', esc_html( $label ), esc_html( $status['amounts'][ $name ] ) );
	}
	if ( $status['offer'] ) {
		return $html . offer_html( $status['offer'] );
	}
	$is_owed = isset( $status['amounts']['failed'] ) || isset( $status['amounts']['unpaid'] );
	$advice  = $is_owed ? __( 'This amount needs a decision in Sarvex.', 'sarvex' ) : __( 'There is no refund to send.', 'sarvex' );
	return $status['is_syncing'] ? $html : $html . '<p>' . esc_html( $advice ) . '</p>';
}

function offer_html( array $offer ): string {
	$reminder = __( 'Do not send it if you have paid the buyer another way: record that in Sarvex instead.', 'sarvex' );
	return sprintf(
		'<p id="sarvex-warnings">%s</p><p><button type="button" id="sarvex-send" class="button button-primary" style="white-space: normal" data-key="%s" data-amount="%d" data-money="%s">%s</button></p>',
		esc_html( implode( ' ', array( $reminder, ...$offer['warnings'] ) ) ),
		esc_attr( $offer['key'] ),
		$offer['amount'],
		esc_attr( $offer['money'] ),
		/* translators: %s: an amount */
		esc_html( sprintf( __( 'Send the %s owed', 'sarvex' ), $offer['money'] ) )
	);
}
