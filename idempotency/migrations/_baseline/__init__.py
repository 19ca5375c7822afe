"""The schema of release 0.4.0. To change it, add a migration."""
