"""The Agentic Commerce Protocol (ACP)."""
