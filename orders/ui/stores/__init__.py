"""An order's sync with its store, as both UIs show it."""
