// Command store simulates the Sequitur store in a browser tab. cmd/tab compiles it to WebAssembly and serves it.
package main

import (
	"github.com/sequitur-kv/sequitur/internal/tools/tutorial"
	"github.com/sequitur-kv/sequitur/netsim/lab/tab"
)

func main() { tab.Run(tutorial.Lab()) }
