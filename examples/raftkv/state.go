package raftkv

import "github.com/sequitur-kv/sequitur/netsim"

// command is the content of a log entry.
type command struct {
	Client  netsim.NodeID
	Request Message
}

// state is the result of the committed commands. Its JSON encoding is the snapshot.
type state struct {
	Values map[string]string
	Last   map[netsim.NodeID]Message // the response to the last request of each client
}

func newState() state { return state{Values: map[string]string{}, Last: map[netsim.NodeID]Message{}} }

// apply executes c, unless the log has had it before, or a later request of its client.
func (s *state) apply(c command) {
	r := c.Request
	if r.Number <= s.Last[c.Client].Number {
		return
	}
	response := Message{Op: Done, Number: r.Number}
	switch {
	case r.Op == Swap && s.Values[r.Key] != r.Old:
		response.Op = Mismatch
	case r.Op != Get:
		s.Values[r.Key] = r.Value
	}
	response.Value = s.Values[r.Key]
	s.Last[c.Client] = response
}
