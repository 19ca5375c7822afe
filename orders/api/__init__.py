"""The HTTP APIs (REST, MCP, UCP and ACP), with their authentication, errors and limits."""
