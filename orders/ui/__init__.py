"""What both web faces share: who looks, how they ask for something, and how it is shown."""
