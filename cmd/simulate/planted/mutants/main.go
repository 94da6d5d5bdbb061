// Command mutants does mutation testing of the core. Run it at the module root, or use "make mutants".
//
// Exit codes: 0 all requested mutants were tried, or the time ran out; 2 bad usage, or the tree cannot be built.
package main

import "github.com/sequitur-kv/sequitur/internal/tools/mutants"

func main() { mutants.Main() }
