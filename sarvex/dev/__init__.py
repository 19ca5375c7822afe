"""Development tools: the local stack, the demo, linters and benchmarks."""
