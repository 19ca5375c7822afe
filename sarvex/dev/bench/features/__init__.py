"""Every page, form, export, API read, MCP tool and periodic task, measured at two sizes."""
