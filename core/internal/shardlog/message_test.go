package shardlog_test

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

type kind string

const (
	// Between clients and nodes.
	kindRead     kind = "read"  // a command that reads Key
	kindSwap     kind = "swap"  // a command that sets Key to Value if it holds Expects
	kindPlain    kind = "plain" // a write that bypasses the log, and waits for a majority
	kindResponse kind = "response"

	// Between nodes.
	kindLog        kind = "log"
	kindHeartbeat  kind = "heartbeat"
	kindReplicate  kind = "replicate"
	kindReplicated kind = "replicated"
	kindFetch      kind = "fetch"
	kindTransfer   kind = "transfer"

	// Between nodes and the configuration service.
	kindHello  kind = "hello"
	kindSeal   kind = "seal"
	kindConfig kind = "config"
)

// message is any message of a simulated cluster. It is immutable, as is the memory that it refers to.
type message struct {
	Kind     kind
	From, To view.IncarnationID
	Epoch    uint64

	Client              netsim.NodeID
	Number, Hops        int
	Key, Value, Expects string
	Swapped             bool
	Dot                 causal.Dot    // of a plain write
	Saw                 causal.Vector // the applied vector at which a command was evaluated

	Body   shardlog.Message
	Voter  *shardlog.Voter
	Store  *contents
	Seal   *view.Seal
	Config *view.Configuration
}

func (m message) isRequest() bool {
	return m.Kind == kindRead || m.Kind == kindSwap || m.Kind == kindPlain
}

// encode appends the parts of m that tell runs apart.
func encode(buf []byte, m message) []byte {
	buf = append(append(append(buf, m.Kind...), m.Key...), m.Value...)
	for _, n := range [...]uint64{uint64(m.From), m.Epoch, uint64(m.Client), uint64(m.Number), m.Dot.Seq} {
		buf = codec.AppendUint(buf, n)
	}
	switch {
	case m.Body != nil:
		return wire.Append(buf, &wire.Message{From: m.From, Body: m.Body})
	case m.Store != nil:
		return causal.AppendVector(buf, m.Store.Applied)
	case m.Config != nil:
		return codec.AppendUint(buf, m.Config.Index)
	}
	return causal.AppendVector(buf, m.Saw)
}

func describe(m message) string {
	switch {
	case m.Body != nil:
		if a, ok := m.Body.(*wire.LogAppend); ok && a.Entry != nil {
			return fmt.Sprintf("entry %d after %d, needs %v, %+v, epoch %d", a.Entry.ID, a.Entry.Prev, a.Entry.Needs, a.LogHeader, m.Epoch)
		}
		return fmt.Sprintf("%T%+[1]v, epoch %d", m.Body, m.Epoch)
	case m.Store != nil:
		return fmt.Sprintf("transfer of %v", m.Store.Applied)
	case m.Config != nil:
		return fmt.Sprintf("configuration %d, epoch %d", m.Config.Index, m.Config.Epoch)
	case m.Kind == kindSwap:
		return fmt.Sprintf("swap %s from %q to %q", m.Key, m.Expects, m.Value)
	case m.Saw != nil || m.Value != "":
		return fmt.Sprintf("%q, swapped: %v, saw %v", m.Value, m.Swapped, m.Saw)
	case m.Dot.Seq != 0:
		return fmt.Sprintf("%s %v", m.Kind, m.Dot)
	}
	return fmt.Sprint(m.Kind, " ", m.Key)
}
