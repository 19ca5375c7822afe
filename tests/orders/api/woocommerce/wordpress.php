<?php
/** Run one of the plugin's actions without WordPress. The order and the form are JSON on stdin. */

const ABSPATH = __DIR__;
set_error_handler( function ( $level, $message ) {
	if ( error_reporting() & $level ) throw new ErrorException( $message );
} );
$input = json_decode( stream_get_contents( STDIN ), true );
$_POST = map_deep( $input['form'], 'addslashes' );
define( 'OPTIONS', dirname( $argv[1], 2 ) );

/** Getters for the fields of the REST API. */
class Record {
	protected $fields;
	function __construct( $fields ) { $this->fields = $fields; }
	function __call( $getter, $arguments ) { return $this->fields[ substr( $getter, 4 ) ]; }
	function get_meta( $key ) { return array_column( $this->fields['meta_data'], 'value', 'key' )[ $key ] ?? ''; }
	function get_product() { return $this; }
}

class WC_Order extends Record {
	function has_status( $status ) { return $status === $this->fields['status']; }
	function get_total_refunded() { return -array_sum( array_column( $this->fields['refunds'], 'total' ) ); }
	function add_order_note() {}
	function get_items( $type = '' ) {
		$lines = array_column( $this->fields[ $type ? "{$type}_lines" : 'line_items' ], null, 'id' );
		return array_map( fn( $line ) => new Record( $line ), $lines );
	}
}

class WP_Error {
	function get_error_message() { return 'no response'; }
}

function wp_remote_post( $url, $request ) {
	$http = array( 'method' => 'POST', 'content' => $request['body'], 'ignore_errors' => true );
	$http['timeout'] = $GLOBALS['input']['timeout'];
	foreach ( $request['headers'] as $name => $value ) $http['header'][] = "$name: $value";
	$stream = @fopen( $url, 'r', false, stream_context_create( array( 'http' => $http ) ) );
	if ( ! $stream ) return new WP_Error();
	$status_line = stream_get_meta_data( $stream )['wrapper_data'][0];
	return array( (int) explode( ' ', $status_line )[1], stream_get_contents( $stream ) );
}

function wp_remote_get( $url ) { return $GLOBALS['input']['profile']; }

function __( $text ) { return $text; }
function add_action( $name, $callback ) { $GLOBALS['actions'][ $name ] = $callback; }
function add_filter() {}
function check_ajax_referer() { return $GLOBALS['input']['has_nonce']; }
function current_user_can() { return $GLOBALS['input']['is_manager']; }
function delete_option() {}
function delete_site_option( $name ) { unlink( OPTIONS . "/$name" ); }
function esc_attr( $text ) { return htmlspecialchars( $text ); }
function esc_html( $text ) { return htmlspecialchars( $text ); }
function esc_html__( $text ) { return esc_html( $text ); }
function get_option( $name ) { return $GLOBALS['input'][ $name ]; }
function get_site_option( $name ) { return json_decode( @file_get_contents( OPTIONS . "/$name" ), true ); }
function get_transient() {}
function is_wp_error( $value ) { return $value instanceof WP_Error; }
function map_deep( $value, $map ) { return is_array( $value ) ? array_map( fn( $each ) => map_deep( $each, $map ), $value ) : $map( $value ); }
function sanitize_text_field( $text ) { return trim( strip_tags( $text ) ); }
function sanitize_url( $url ) { return $url; }
function set_transient() {}
function update_site_option( $name, $value ) {
	file_put_contents( $draft = tempnam( OPTIONS, '' ), json_encode( $value ) );
	rename( $draft, OPTIONS . "/$name" );
}
function wc_format_decimal( $amount ) { return sprintf( '%.2F', $amount ); }
function wc_get_order() { return new WC_Order( $GLOBALS['input']['order'] ); }
function wc_get_price_decimals() { return $GLOBALS['input']['decimals'] ?? 2; }
function wc_price( $amount, $format ) { return '<bdi>&#36;' . number_format( $amount, $format['decimals'] ?? 2, '.', ' ' ) . '</bdi>'; }
function wp_delete_file( $path ) { @unlink( $path ); }
function wp_get_environment_type() { return $GLOBALS['input']['environment']; }
function wp_json_encode( $value ) { return json_encode( $value ); }
function wp_remote_retrieve_body( $response ) { return is_array( $response ) ? $response[1] : ''; }
function wp_remote_retrieve_response_code( $response ) { return is_array( $response ) ? $response[0] : ''; }
function wp_send_json( $value ) { exit( json_encode( $value ) ); }
function wp_strip_all_tags( $html ) { return strip_tags( $html ); }
function wp_unslash( $value ) { return map_deep( $value, 'stripslashes' ); }

require $argv[1];
if ( 'uninstall' === $_POST['action'] ) {
	define( 'WP_UNINSTALL_PLUGIN', true );
	require dirname( $argv[1] ) . '/uninstall.php';
	wp_send_json( null );
}
if ( 'profile' === $_POST['action'] ) {
	$_SERVER['REQUEST_URI'] = '/.well-known/ucp';
	$actions['init']();
	wp_send_json( 'left to WordPress' );
}
$actions[ "wp_ajax_{$_POST['action']}" ]();
