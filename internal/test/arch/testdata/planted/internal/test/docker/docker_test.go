//go:build docker

// Package docker plants an import of what it drives from outside.
package docker

import (
	_ "os/exec"

	_ "github.com/sequitur-kv/sequitur/internal/test/arch/testdata/planted/core/output" // want "^import: ./internal/test/docker may not import ./core/output"
)
