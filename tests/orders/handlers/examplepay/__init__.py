"""Third-party handlers, written from docs/providers/writing-a-handler.md."""
