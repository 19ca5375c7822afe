"""Sarvex's own Model Context Protocol (MCP) tools, served at /mcp."""
