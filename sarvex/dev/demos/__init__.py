"""The demo's products, providers, buyers and assistants."""
