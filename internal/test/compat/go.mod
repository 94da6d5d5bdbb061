module github.com/sequitur-kv/sequitur/internal/test/compat

go 1.26.0

require golang.org/x/exp v0.0.0-20261121134650-e1094eeca1b5

require (
	github.com/sequitur-kv/sequitur v0.0.0
	golang.org/x/tools v0.53.0
)

replace github.com/sequitur-kv/sequitur => ../../..
