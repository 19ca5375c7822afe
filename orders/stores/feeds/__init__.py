"""Product feeds for OpenAI and Google Merchant Center."""
