"""Action forms shared by the merchant UI and the back office."""
