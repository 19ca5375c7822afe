"""The page where a manager sets up selling through agent protocols."""
