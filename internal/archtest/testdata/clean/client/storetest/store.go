// Package storetest starts stores for tests.
package storetest

import (
	_ "github.com/sequitur-kv/sequitur/internal/archtest/testdata/clean/core"
	_ "github.com/sequitur-kv/sequitur/internal/archtest/testdata/clean/httpnode"
)
