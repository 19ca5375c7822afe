"""Product, cart and order cards for chats that support MCP Apps."""
