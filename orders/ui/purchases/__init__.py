"""Purchase pages shared by the merchant UI and the back office."""
