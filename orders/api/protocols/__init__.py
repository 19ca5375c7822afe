"""Code that the agent protocols share. Each protocol package only translates."""
