"""`sarvex doctor`: checks of a running installation."""
