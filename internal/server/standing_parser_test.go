package server_test

import (
	"hopwire/internal/cli"
	"hopwire/internal/server"
)

// Package cli imports package server, so only an external test can bring the two together.
func init() { server.CheckSyntax = cli.CheckSyntax }
