<?php
/**
 * Plugin Name: Sarvex for WooCommerce
 * Description: Refunds Sarvex orders from their page in WooCommerce, and can publish your UCP profile.
 * Version: 1.2.0
 * Author: Sarvex
 * Requires at least: 6.5
 * Requires PHP: 7.4
 * Requires Plugins: woocommerce
 * Text Domain: sarvex
 * Update URI: false
 */

namespace Sarvex;

use Automattic\WooCommerce\Utilities\FeaturesUtil;

defined( 'ABSPATH' ) || exit;

require __DIR__ . '/emails.php';
require __DIR__ . '/order-box.php';
require __DIR__ . '/order-page.php';
require __DIR__ . '/profile.php';
require __DIR__ . '/refunds.php';
require __DIR__ . '/requests.php';
require __DIR__ . '/settings.php';

import_settings();

add_action(
	'before_woocommerce_init',
	function () {
		FeaturesUtil::declare_compatibility( 'custom_order_tables', __FILE__ );
		FeaturesUtil::declare_compatibility( 'cart_checkout_blocks', __FILE__ );
	}
);

/** Return an order's id in Sarvex, or '' if it is not one of Sarvex's. */
function sarvex_id( $order ): string {
	return $order instanceof \WC_Order ? (string) $order->get_meta( '_sarvex_order' ) : '';
}
