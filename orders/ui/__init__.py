"""Sign-in, forms and pages shared by the merchant UI and the back office."""
