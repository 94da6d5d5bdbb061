// Package raftkv is a small replicated key-value store on etcd's Raft library, written as a netsim node. The same code
// runs in the simulator, where the tests check it with porcupine and rapid, and as real processes; see README.md.
package raftkv

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Op is the kind of a Message.
type Op string

// The requests and their responses. A missing key has the value "".
const (
	Get  Op = "get"
	Put  Op = "put"
	Swap Op = "swap" // writes Value if the key has the value Old

	Done     Op = "done"     // Value is the key's value after the request
	Mismatch Op = "mismatch" // a Swap has found Value instead of Old
)

// Message is a client's request, its response, or a message between replicas.
type Message struct {
	Op    Op     `json:"op,omitempty"`
	Key   string `json:"key,omitempty"`
	Value string `json:"value,omitempty"`
	Old   string `json:"old,omitempty"`

	// Number counts the requests of a client, from 1. A response has the number of its request.
	Number int `json:"number,omitempty"`

	Raft *raftpb.Message `json:"raft,omitempty"`
}

// String formats m for failure traces.
func (m Message) String() string {
	switch {
	case m.Raft != nil:
		return fmt.Sprintf("%v in term %d", m.Raft.GetType(), m.Raft.GetTerm())
	case m.Op == Get:
		return "get " + m.Key
	case m.Op == Put:
		return fmt.Sprintf("put %s = %q", m.Key, m.Value)
	case m.Op == Swap:
		return fmt.Sprintf("swap %s from %q to %q", m.Key, m.Old, m.Value)
	}
	return fmt.Sprintf("%s %q", m.Op, m.Value)
}

// maxRequestBytes keeps an entry far below the size of a message, or no follower could receive it.
const maxRequestBytes = 64 << 10

// NewRequest validates a client's request, and numbers it. earlier is the number of the client's earlier requests.
func NewRequest(sent Message, _ netsim.NodeID, earlier int) (Message, error) {
	if sent.Op != Get && sent.Op != Put && sent.Op != Swap || sent.Raft != nil {
		return sent, errors.New("op must be get, put or swap")
	}
	if size := len(sent.Key) + len(sent.Value) + len(sent.Old); size > maxRequestBytes {
		return sent, fmt.Errorf("the key and values have %d bytes; the limit is %d", size, maxRequestBytes)
	}
	sent.Number = earlier + 1
	return sent, nil
}

// IsResponse reports whether m is the response to request.
func IsResponse(request, m Message) bool { return m.Number == request.Number }
