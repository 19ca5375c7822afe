<?php
/** Remove the key and the setting when the plugin is deleted. */

defined( 'WP_UNINSTALL_PLUGIN' ) || exit;

delete_site_option( 'sarvex_settings' );
delete_option( 'sarvex_serves_profile' );
