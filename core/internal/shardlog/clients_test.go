package shardlog_test

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func nextRequest(draw *netsim.Stream, client netsim.NodeID, number int) message {
	m := message{Client: client, Number: number, Key: string(rune('a' + draw.Below(2)))}
	switch draw.Below(7) {
	case 0, 1:
		m.Kind, m.Key = kindPlain, ""
	case 2, 3:
		m.Kind = kindRead
	default:
		m.Kind, m.Value = kindSwap, fmt.Sprintf("%d.%d", client, number)
	}
	return m
}

// expectLastValue makes a compare-and-set expect the value that its client has seen last.
func expectLastValue(m message, earlier []lab.Call) message {
	for _, c := range slices.Backward(earlier) {
		if m.Kind == kindSwap && c.Answer != nil && c.Request.(message).Key == m.Key {
			m.Expects = c.Answer.(message).Value
			break
		}
	}
	return m
}

func isResponse(request, m message) bool { return m.Number == request.Number }

// checkHistory checks that the commands are linearizable, and that each sees the plain writes that were acknowledged
// before it began.
func checkHistory(h *lab.History) *lab.Failure {
	commands := *h
	commands.Calls = nil
	var writes []*lab.Call
	for i := range h.Calls {
		switch c := &h.Calls[i]; {
		case c.Request.(message).Kind != kindPlain:
			commands.Calls = append(commands.Calls, *c)
		case c.Answer != nil:
			writes = append(writes, c)
		}
	}
	for i := range commands.Calls {
		c := &commands.Calls[i]
		for _, w := range writes {
			if dot := w.Answer.(message).Dot; c.Answer != nil && w.Returned < c.Invoked && !c.Answer.(message).Saw.Covers(dot) {
				return &lab.Failure{
					Kind: lab.KindHistory, Name: "barrier", Operation: c.Operation,
					Explanation: fmt.Sprintf("rule 11: a command misses the plain write %v, which a majority had acknowledged", dot),
				}
			}
		}
	}
	return lab.Registers(accessOf)(&commands)
}

// accessOf describes a command. A compare-and-set that fails is a read.
func accessOf(c *lab.Call) lab.Access {
	request := c.Request.(message)
	response, isAnswered := c.Answer.(message)
	if request.Kind == kindSwap && (!isAnswered || response.Swapped) {
		return lab.Access{Key: request.Key, Value: request.Value, Write: true, If: true, Expects: request.Expects}
	}
	return lab.Access{Key: request.Key, Value: response.Value}
}
