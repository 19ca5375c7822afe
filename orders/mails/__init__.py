"""Compose and send emails to buyers, staff and merchants' users."""
