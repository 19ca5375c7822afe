"""The OpenAPI document: route descriptions, schemas and examples."""
