"""Payment handlers: the provider interface, and one package per payment provider."""
