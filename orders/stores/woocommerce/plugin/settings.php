<?php
/** Keep Sarvex's URL, the merchant and the key in a site option, which is never autoloaded. */

namespace Sarvex;

defined( 'ABSPATH' ) || exit;

// Sarvex adds this file to each download.
const CONFIG = __DIR__ . '/config.php';

function setting( string $name ): string {
	return get_site_option( 'sarvex_settings' )[ $name ] ?? '';
}

/** This runs on load, because an update fires no activation hook. */
function import_settings(): void {
	// A concurrent request may have just deleted the file.
	$settings = file_exists( CONFIG ) ? json_decode( @file( CONFIG )[1] ?? '', true ) : null;
	if ( ! $settings ) {
		return;
	}
	update_site_option( 'sarvex_settings', $settings );
	if ( setting( 'key' ) === $settings['key'] ) {
		wp_delete_file( CONFIG );
		add_action( 'admin_notices', 'Sarvex\warn_about_config' );
	}
}

function warn_about_config(): void {
	if ( file_exists( CONFIG ) && current_user_can( 'activate_plugins' ) ) {
		wp_admin_notice( esc_html__( "Sarvex has saved its key, but cannot delete config.php from the plugin's folder. Delete that file.", 'sarvex' ), array( 'type' => 'warning' ) );
	}
}
