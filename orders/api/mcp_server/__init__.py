"""A stateless MCP server, shared by Sarvex's own tools and UCP's."""
