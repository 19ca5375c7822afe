<?php
/** Serve the merchant's UCP profile on the shop's domain, if they choose. UCP allows no redirect. */

namespace Sarvex;

defined( 'ABSPATH' ) || exit;

add_action( 'init', 'Sarvex\serve_profile' );
add_filter( 'woocommerce_get_settings_advanced', 'Sarvex\add_profile_setting', 10, 2 );

function add_profile_setting( $settings, $section = '' ) {
	$checkbox = array(
		'type'     => 'checkbox',
		'id'       => 'sarvex_serves_profile',
		'title'    => __( 'Shopping agents', 'sarvex' ),
		'desc'     => __( "Publish Sarvex's UCP profile at /.well-known/ucp", 'sarvex' ),
		'desc_tip' => __( 'It takes the place of a profile from WooCommerce or another plugin.', 'sarvex' ),
	);
	$fields   = array( array( 'type' => 'title', 'title' => 'Sarvex', 'id' => 'sarvex' ), $checkbox, array( 'type' => 'sectionend', 'id' => 'sarvex' ) );
	return $section ? $settings : array_merge( $settings, $fields );
}

function serve_profile(): void {
	if ( ! preg_match( '#^/\.well-known/ucp/?(\?|$)#', sanitize_url( wp_unslash( $_SERVER['REQUEST_URI'] ?? '' ) ) ) || 'yes' !== get_option( 'sarvex_serves_profile' ) ) {
		return;
	}
	$cache_key = 'sarvex_profile_' . md5( setting( 'key' ) );
	$profile   = get_transient( $cache_key );
	if ( ! $profile ) {
		// A failure is cached too, so that visitors cannot keep PHP waiting for Sarvex.
		$profile = fetch_profile();
		set_transient( $cache_key, $profile, 60 );
	}
	if ( 404 === $profile['status'] ) {
		return;
	}
	header( 'Access-Control-Allow-Origin: *' );
	header( 'Cache-Control: ' . ( 200 === $profile['status'] ? 'public, max-age=240' : 'no-store' ) );
	wp_send_json( json_decode( $profile['body'] ), $profile['status'], JSON_UNESCAPED_SLASHES );
}

function fetch_profile(): array {
	$response = wp_remote_get( setting( 'url' ) . '/ucp/profiles/' . setting( 'merchant' ), array( 'timeout' => 5, 'redirection' => 0 ) );
	$status   = wp_remote_retrieve_response_code( $response );
	$body     = wp_remote_retrieve_body( $response );
	if ( in_array( $status, array( 200, 404 ), true ) && is_object( json_decode( $body ) ) ) {
		return array( 'status' => $status, 'body' => $body );
	}
	$error = array( 'code' => 'service_unavailable', 'content' => 'The shop cannot reach Sarvex.' );
	return array( 'status' => 503, 'body' => wp_json_encode( $error ) );
}
