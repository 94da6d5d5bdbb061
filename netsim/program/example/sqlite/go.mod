module github.com/sequitur-kv/sequitur/netsim/program/example/sqlite

go 1.27.0

replace github.com/sequitur-kv/sequitur => ../../../..

require (
	github.com/mattn/go-sqlite3 v1.14.58
	github.com/sequitur-kv/sequitur v0.0.0
)

require (
	github.com/anishathalye/porcupine v1.3.1 // indirect
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/tetratelabs/wazero v1.12.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
)
