<?php
/** Add the script and the refund button to an order's page. */

namespace Sarvex;

defined( 'ABSPATH' ) || exit;

add_action( 'woocommerce_order_item_add_action_buttons', 'Sarvex\show_refund_controls' );

/** WooCommerce's refund form has no hook, so the script moves these controls into it. */
function show_refund_controls( $order ): void {
	if ( ! sarvex_id( $order ) ) {
		return;
	}
	$version = (string) filemtime( __DIR__ . '/refund.js' );
	wp_enqueue_script( 'sarvex-refund', plugins_url( 'refund.js', __FILE__ ), array( 'jquery' ), $version, true );
	$texts = array(
		'checking'    => __( 'Checking for changes…', 'sarvex' ),
		/* translators: %s: the label of a refund button */
		'confirm'     => __( '%s? You cannot undo this.', 'sarvex' ),
		'edited'      => __( 'Update the order to see what is owed now.', 'sarvex' ),
		'noResult'    => unknown( __( 'the shop did not respond', 'sarvex' ) ),
		'outdated'    => __( 'Sarvex has not read the latest changes yet. Reload the page later.', 'sarvex' ),
		'unreachable' => __( 'Sarvex did not respond, so holds and amounts owed are unknown. Reload the page to try again.', 'sarvex' ),
		'via'         => __( 'Via Sarvex.', 'sarvex' ),
		'waiting'     => __( 'Waiting for Sarvex…', 'sarvex' ),
	);
	wp_localize_script( 'sarvex-refund', 'sarvexTexts', $texts );
	$amount = wc_price( 0, array( 'currency' => $order->get_currency() ) );
	/* translators: %s: an amount */
	$label = sprintf( __( 'Refund %s via Sarvex', 'sarvex' ), "<span class='wc-order-refund-amount'>$amount</span>" );
	?>
	<template id="sarvex-controls">
		<div id="sarvex-result" style="text-align: start; margin: 8px 0" hidden>
			<p role="alert"></p>
			<div id="sarvex-questions"></div>
		</div>
		<button type="button" id="sarvex-refund" class="button button-primary"><?php echo wp_kses_post( $label ); ?></button>
	</template>
	<?php
}
