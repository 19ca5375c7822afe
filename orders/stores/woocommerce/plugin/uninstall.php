<?php
/** Remove the key when the plugin is deleted. */

defined( 'WP_UNINSTALL_PLUGIN' ) || exit;

delete_site_option( 'sarvex_settings' );
