package picture_test

import (
	"errors"
	"fmt"
	"os"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/picture"
)

// counter increments a number and passes it on.
type counter struct{ next netsim.NodeID }

func (c counter) Start(_ netsim.Clock, out *netsim.Outbox[int]) {
	if c.next == 1 {
		out.Send(c.next, 1, 0)
	}
}

func (c counter) Receive(_ netsim.Clock, _ netsim.NodeID, n int, out *netsim.Outbox[int]) {
	if n == 3 {
		panic("three is too much")
	}
	out.Send(c.next, n+1, 0)
}

func (counter) Wake(netsim.Clock, *netsim.Outbox[int]) {}

func Example() {
	names := []string{"left", "right"}
	p := picture.New(names)
	world, err := netsim.New(netsim.Config[int]{
		Names:    names,
		Boot:     func(boot netsim.Boot[int]) netsim.Node[int] { return counter{next: 1 - boot.ID} },
		Network:  netsim.Network{Latency: netsim.Range{Min: netsim.Millisecond, Max: netsim.Millisecond}},
		End:      netsim.Second,
		Describe: func(n int) string { return fmt.Sprint("number ", n) },
		Observe:  p.Observe,
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	var violation *netsim.Violation
	if errors.As(world.Run(), &violation) {
		p.Mark(violation.At, violation.Node, violation.Err.Error())
	}
	// WriteHTML would render a page. The ShiViz format is plain text:
	if err := p.WriteShiViz(os.Stdout); err != nil {
		fmt.Println(err)
	}
	// Output:
	// (?<host>\S+) (?<clock>{\S*}) (?<time>\S+) (?<event>.*)
	//
	// left {"left":1} 0s started: boot 0
	// left {"left":2} 0s sent to right: number 1
	// right {"right":1} 0s started: boot 0
	// right {"left":2,"right":2} 1ms arrived from left: number 1
	// right {"left":2,"right":3} 1ms sent to left: number 2
	// left {"left":3,"right":3} 2ms arrived from right: number 2
	// left {"left":4,"right":3} 2ms sent to right: number 3
	// right {"left":4,"right":4} 3ms arrived from left: number 3
}
