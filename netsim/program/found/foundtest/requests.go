//go:build !js && !wasip1

package foundtest

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// nextRequest returns a random GET or PUT request for the HTTP server of package served. Each PUT has a unique value.
func nextRequest(draw *netsim.Stream, client netsim.NodeID, number int) program.Message {
	m := program.Message{ID: number + 1, Path: fmt.Sprintf("/k%d", draw.Below(3))}
	if draw.Below(2) == 0 {
		m.Method, m.Body = "PUT", fmt.Sprintf("%c%d", '@'+rune(client), number)
	}
	return m
}

// Registers returns a history checker that verifies that each key behaves as a linearizable register.
func Registers() lab.Judge {
	return lab.Registers(func(c *lab.Call) lab.Access {
		request := c.Request.(program.Message)
		if request.Method == "PUT" {
			return lab.Access{Key: request.Path, Write: true, Value: request.Body}
		}
		answer, _ := c.Answer.(program.Message) // empty if there was no response
		return lab.Access{Key: request.Path, Value: answer.Body}
	})
}
