"""Stores: the source of products and prices, and the place where a merchant packs its orders."""
