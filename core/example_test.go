package core_test

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// This example drives a single-node cluster. The shell's disk takes 5 ms for each unit of records, and time advances
// to the wake-ups that the machine requests.
func Example() {
	machine, err := core.New(core.Config{Address: "a:1", Entropy: [32]byte{1}}, nil, 0)
	if err != nil {
		fmt.Println(err)
		return
	}
	var (
		output  core.Output
		now     time.Duration
		durable core.Position
		held    []core.Response // responses waiting for the disk
	)
	step := func(input core.Input) {
		input.Mono, input.Wall, input.Durable = now, int64(1_700_000_000_000)+now.Milliseconds(), durable
		machine.Step(input, &output)
		for _, reply := range output.Replies {
			reply.Token = append([]byte(nil), reply.Token...) // valid until the next Step
			held = append(held, reply)
		}
		if output.Position > durable {
			now += 5 * time.Millisecond // write the records of this step and all earlier ones
			durable = output.Position
		}
		for len(held) > 0 && held[0].After <= durable {
			fmt.Printf("request %d: %q %v\n", held[0].ID, held[0].Value, held[0].Status)
			held = held[1:]
		}
	}
	step(core.Input{Kind: core.InputWake})
	for machine.NotServingReason() != "" { // wait for the cluster to bootstrap
		now = output.WakeAt
		step(core.Input{Kind: core.InputWake})
	}
	step(core.Input{Kind: core.InputRequest, Request: core.Request{ID: 1, Op: wire.OpPut, Key: "greeting", Value: []byte(`"hello"`)}})
	step(core.Input{Kind: core.InputRequest, Request: core.Request{ID: 2, Op: wire.OpGet, Key: "greeting"}})
	// Output:
	// request 1: "" created
	// request 2: "\"hello\"" found
}
