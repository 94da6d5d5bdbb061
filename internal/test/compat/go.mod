module github.com/sequitur-kv/sequitur/internal/test/compat

go 1.27.0

require (
	github.com/sequitur-kv/sequitur v0.0.0
	golang.org/x/exp v0.0.0-20261211212107-2c960c75c82f
	golang.org/x/tools v0.54.0
)

replace github.com/sequitur-kv/sequitur => ../../..
