"""Read and validate configuration for `sarvex.settings`, without needing Django set up."""
