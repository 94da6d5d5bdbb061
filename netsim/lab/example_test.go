package lab_test

import (
	"context"
	"fmt"

	"github.com/anishathalye/porcupine"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// ticket is a request for a ticket, and with its Number the response.
type ticket struct{ Request, Number int }

// booth numbers its tickets. It has a bug: it responds before the sale is durable.
type booth struct{ sold int }

func (b *booth) Start(netsim.Clock, *netsim.Outbox[ticket]) {}
func (b *booth) Wake(netsim.Clock, *netsim.Outbox[ticket])  {}

func (b *booth) Receive(_ netsim.Clock, from netsim.NodeID, t ticket, out *netsim.Outbox[ticket]) {
	b.sold++
	out.Append(nil)
	out.Send(from, ticket{t.Request, b.sold}, 0)
}

// counter is the specification: each ticket has the next number.
var counter = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(state, _, output any) (bool, any) {
		next := state.(int) + 1
		return output == nil || output.(ticket).Number == next, next
	},
}

func newBooth() lab.System {
	system, err := lab.New(lab.Plan[ticket]{
		Nodes: lab.Nodes("b", 1, func(boot netsim.Boot[ticket]) *booth { return &booth{sold: len(boot.Records)} }),
		Clients: lab.Clients[ticket]{
			Count:   2,
			Next:    func(_ *netsim.Stream, _ netsim.NodeID, number int) ticket { return ticket{Request: number} },
			Answers: func(request, response ticket) bool { return response.Request == request.Request },
		},
		History: lab.Linearizable(counter),
	})
	if err != nil {
		panic(err)
	}
	return system
}

// This example searches for a failing seed, and shrinks it to the fault that matters.
func Example() {
	system := newBooth()
	swept := lab.Sweep(context.Background(), system, lab.SweepOptions{First: 1, Last: 1000, FirstFailure: true})
	failed := &swept.Failures[0]
	fmt.Println(failed.Verdict, failed.Failure.Rule())

	shrunk, err := lab.Shrink(lab.NewCapsule(system, failed), lab.ShrinkOptions{})
	if err != nil {
		panic(err)
	}
	fmt.Println(len(shrunk.Capsule.Faults), "fault and", len(shrunk.Capsule.Operations), "requests")
	// Output:
	// violated linearizability
	// 1 fault and 2 requests
}

func ExampleParseCapsule() {
	capsule, err := lab.ParseCapsule(`capsule 1
scenario plan
seed 1
expect holds
faults
at 1s for 1s crash b1
operations
at 1500ms c1-0 b1 {"Request":1} within 100ms
at 3s c1-1 b1 {"Request":2} within 100ms
`, func(string) (lab.System, error) { return newBooth(), nil })
	if err != nil {
		panic(err)
	}
	result := capsule.Run(nil)
	for _, entry := range result.Story[1:] {
		fmt.Println(entry.Text)
	}
	fmt.Println(result.Verdict)
	// Output:
	// c1 sends to b1: {Request:1 Number:0}; no response
	// c1 sends to b1: {Request:2 Number:0}; response: {Request:2 Number:1}
	// holds
}

// A Judge also checks a history from outside the simulator. Here the second ticket has the number 2, so the first
// request must have taken effect.
func ExampleLinearizable() {
	for _, outcome := range []lab.Outcome{lab.Unknown, lab.Rejected} {
		failure := lab.Linearizable(counter)(&lab.History{
			Clients: []string{"c1"},
			Calls: []lab.Call{
				{Request: ticket{}, Answer: "an error", Outcome: outcome, Invoked: 1, Returned: 2},
				{Request: ticket{}, Answer: ticket{Number: 2}, Invoked: 3, Returned: 4},
			},
			End: 5,
		})
		fmt.Println(outcome, "is linearizable:", failure == nil)
	}
	// Output:
	// unknown is linearizable: true
	// rejected is linearizable: false
}

// A client that has not seen a write may miss it under causal consistency, but not under linearizability.
func ExampleRegisters() {
	access := func(c *lab.Call) lab.Access {
		if c.Request == "get" {
			value, _ := c.Answer.(string)
			return lab.Access{Value: value}
		}
		return lab.Access{Write: true, Value: c.Request.(string)}
	}
	history := &lab.History{
		Clients: []string{"c1", "c2"},
		Calls: []lab.Call{
			{Client: 0, Request: "hello", Answer: "ok", Invoked: 1, Returned: 2},
			{Client: 1, Request: "get", Answer: "", Invoked: 3, Returned: 4},
		},
		End: 5,
	}
	fmt.Println(lab.Causal(access)(history) == nil)
	fmt.Println(lab.Registers(access)(history).Headline())
	// Output:
	// true
	// the history is not linearizable: no order of the operations explains these results
}
