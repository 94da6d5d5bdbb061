package shell

import (
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// ClassHeartbeat is the class of heartbeats.
const ClassHeartbeat = "heartbeat"

// Class is a class of the messages between servers; see ClassOf.
type Class struct {
	Name string
	Rare bool // such messages are sent mostly after a fault
}

// BasicClasses returns the classes that occur under every workload.
func BasicClasses() []Class {
	return []Class{
		{ClassHeartbeat, false}, {"batch", false}, {"forward", false}, {"reply", false}, {"raft", false},
		{"pull", true}, {"state", true}, {"notice", true}, {"health", true},
	}
}

// MembershipClasses returns the classes that changes of members and shards add.
func MembershipClasses() []Class {
	return []Class{{"join", true}, {"proposal", true}, {"configuration", true}}
}

// CollectionClasses returns the classes that the collection of tombstones adds.
func CollectionClasses() []Class { return []Class{{"durability", false}} }

// CommandClasses returns the classes of the shards' logs.
func CommandClasses() []Class {
	return []Class{
		{"log.entry", false}, {"log.commit", false}, {"log.ack", false}, {"log.candidacy", true}, {"log.vote", true},
	}
}

// TransactionClasses returns the classes of the requests that a coordinator sends.
func TransactionClasses() []Class {
	return []Class{
		{"step.apply", false}, {"step.lock", false}, {"step.decide", false}, {"step.commit", false},
		{"step.resolve", false}, {"step.finish", false},
	}
}

// ClassOf returns the class of a packet, for netsim.Config.Class. A relayed message has the class of its body. Capsules
// contain these names, so they must not change.
func ClassOf(p Packet) string {
	switch {
	case p.Request != nil:
		return "request"
	case p.Response != nil:
		return "response"
	case p.Cancel != 0:
		return "cancel"
	}
	m, err := wire.Decode(p.Frame)
	if err != nil {
		return "" // the receiver reports it
	}
	return classOfBody(m.Body)
}

func classOfBody(body wire.Body) string {
	switch b := body.(type) {
	case *wire.Heartbeat:
		return ClassHeartbeat
	case *wire.HealthChange, *wire.Ping:
		return "health"
	case *wire.Notice:
		return "notice"
	case *wire.DurabilityReport:
		return "durability"
	case *wire.Batch:
		return "batch"
	case *wire.Pull:
		return "pull"
	case *wire.State:
		return "state"
	case *wire.Forward:
		return classOfForward(b)
	case *wire.Reply:
		return "reply"
	case *wire.LogAppend:
		if b.Entry != nil {
			return "log.entry"
		}
		return "log.commit"
	case *wire.LogAck:
		return "log.ack"
	case *wire.LogVote:
		if b.Response {
			return "log.vote"
		}
		return "log.candidacy"
	case *wire.Hello, *wire.Welcome, *wire.BootstrapVote, *wire.Enter, *wire.Proxy:
		return "join"
	case *wire.Raft:
		return "raft"
	case *wire.Propose:
		return "proposal"
	case *wire.Configuration:
		return "configuration"
	default:
		return "other"
	}
}

func classOfForward(f *wire.Forward) string {
	if f.Op != wire.OpStep {
		return "forward"
	}
	step, err := hidden.ReadStep(f.Value)
	if err != nil {
		return "" // the receiver rejects it
	}
	switch step.Kind {
	case hidden.Lock, hidden.Prepare:
		return "step.lock"
	case hidden.Decide:
		return "step.decide"
	case hidden.Commit:
		return "step.commit"
	case hidden.Resolve, hidden.Settle:
		return "step.resolve"
	case hidden.Finish:
		return "step.finish"
	default:
		return "step.apply"
	}
}
