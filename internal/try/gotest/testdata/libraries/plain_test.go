package app

import (
	"testing"

	_ "example.com/registry"
)

func TestPlain(*testing.T) {}
