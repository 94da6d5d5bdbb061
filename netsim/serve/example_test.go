package serve_test

import (
	"context"
	"fmt"
	"os"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/serve"
)

// ticket is a request for a ticket, or the response with its number.
type ticket struct{ Request, Number int }

// dispenser gives out each number once, even across crashes: a number is the position of a record.
type dispenser struct{}

func (dispenser) Start(netsim.Clock, *netsim.Outbox[ticket]) {}
func (dispenser) Wake(netsim.Clock, *netsim.Outbox[ticket])  {}

func (dispenser) Receive(_ netsim.Clock, from netsim.NodeID, m ticket, out *netsim.Outbox[ticket]) {
	position := out.Append(nil)
	out.Send(from, ticket{Request: m.Request, Number: int(position)}, position)
}

func ExampleStart() {
	dir, err := os.MkdirTemp("", "tickets")
	if err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	config := serve.Config[ticket]{
		Peers:   []string{":0"}, // one node, on any free port of the loopback
		Dir:     dir,
		Request: func(_ ticket, _ netsim.NodeID, number int) (ticket, error) { return ticket{Request: number}, nil },
		Answers: func(request, m ticket) bool { return m.Request == request.Request },
	}
	for range 2 {
		node, err := serve.Start(config, func(netsim.Boot[ticket]) dispenser { return dispenser{} })
		if err != nil {
			panic(err)
		}
		response, err := node.Call(context.Background(), ticket{}) // or serve node.Handler()
		fmt.Println(response.Number, err, node.Shutdown(context.Background()))
	}
	// Output:
	// 1 <nil> <nil>
	// 2 <nil> <nil>
}
