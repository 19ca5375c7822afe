"""`sarvex init`. It runs before there are settings, so it is not a Django command."""
