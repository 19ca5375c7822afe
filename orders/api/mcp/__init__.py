"""The Model Context Protocol: a stateless transport, and Sarvex's own tools at /mcp."""
