// Command server runs one replica of package raftkv. Start it three times, with -id 1, -id 2 and -id 3.
package main

import (
	"github.com/sequitur-kv/sequitur/examples/raftkv"
	"github.com/sequitur-kv/sequitur/netsim/serve"
)

func main() {
	serve.Main(serve.Config[raftkv.Message]{
		Nodes:           raftkv.Replicas,
		Request:         raftkv.NewRequest,
		Answers:         raftkv.IsResponse,
		MaxMessageBytes: 64 << 20, // a snapshot is one message
	}, raftkv.New)
}
