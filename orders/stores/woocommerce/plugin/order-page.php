<?php
/** Add the link and the refund button to an order's page. */

namespace Sarvex;

defined( 'ABSPATH' ) || exit;

add_action( 'woocommerce_admin_order_data_after_order_details', 'Sarvex\show_link' );
add_action( 'woocommerce_order_item_add_action_buttons', 'Sarvex\show_refund_controls' );

function show_link( $order ): void {
	if ( sarvex_id( $order ) ) {
		printf(
			'<p class="form-field form-field-wide"><a href="%s" target="_blank" rel="noopener">Open this order in Sarvex</a></p>',
			esc_url( URL . '/orders/' . rawurlencode( sarvex_id( $order ) ) )
		);
	}
}

/** WooCommerce's refund form has no hook, so the script moves these controls into it. */
function show_refund_controls( $order ): void {
	if ( ! sarvex_id( $order ) ) {
		return;
	}
	$version = (string) filemtime( __DIR__ . '/refund.js' );
	wp_enqueue_script( 'sarvex-refund', plugins_url( 'refund.js', __FILE__ ), array( 'jquery' ), $version, true );
	$amount = wc_price( 0, array( 'currency' => $order->get_currency() ) );
	?>
	<template id="sarvex-controls">
		<div id="sarvex-result" style="text-align: start; margin: 8px 0" hidden>
			<p role="alert"></p>
			<div id="sarvex-questions"></div>
		</div>
		<button type="button" id="sarvex-refund" class="button button-primary">Refund <span class="wc-order-refund-amount"><?php echo wp_kses_post( $amount ); ?></span> via Sarvex</button>
	</template>
	<?php
}
