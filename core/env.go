package core

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// env is the state that all components share: the process, the incarnation and the current input.
type env struct {
	config        Config
	random        *rand.ChaCha8
	stopRequested bool // a graceful shutdown has been requested
	stopping      bool // the shutdown has been announced to the peers
	nextHeartbeat time.Duration
	lastStepAt    time.Duration

	identity view.InitialMember // this node's address, incarnation and share of the cluster secret
	boot     uint64             // random id of this boot
	stage    stage
	refusal  string // message for clients while the stage rejects requests

	wall     int64 // wall time for timestamps; see clocks
	mono     time.Duration
	durable  Position
	readOnly bool // no records may be written: the disk is full (see Input.Full) or hangs
	hangs    bool // the disk has made nothing durable for a while
	memory   Memory
	out      *Output
}

func (e *env) probe(p Probe) { e.out.Probes = append(e.out.Probes, p) }

func (e *env) log(format string, args ...any) {
	e.out.Logs = append(e.out.Logs, fmt.Sprintf(format, args...))
}

// alarm is like log, for messages that require action by the operator.
func (e *env) alarm(format string, args ...any) {
	e.out.Alarms = append(e.out.Alarms, fmt.Sprintf(format, args...))
}

// sendTo queues a message to an address, without a cluster id. life is zero if the receiver's incarnation is unknown.
func (e *env) sendTo(address string, life view.IncarnationID, after Position, body wire.Body) {
	e.out.Sends = append(e.out.Sends, Send{To: address, After: after, Message: &wire.Message{From: e.identity.Life, To: life, Body: body}})
}

// sendAs is like sendTo, with the cluster id and epoch of c. It is used when the sender or the receiver is not a
// member.
func (e *env) sendAs(c *view.Configuration, address string, life view.IncarnationID, after Position, body wire.Body) {
	e.sendTo(address, life, after, body)
	message := e.out.Sends[len(e.out.Sends)-1].Message
	message.Cluster, message.Epoch = c.Cluster, c.Epoch
}

// outOfSpace reports whether this node has no disk space or memory for replicated writes.
func (e *env) outOfSpace() bool { return e.readOnly || e.memory == MemoryFull }

// stage is the lifecycle stage of an incarnation. It determines how requests and messages are handled.
//
//	starting ─▶ seeking ─▶ member ─▶ ending ─▶ seeking, as a new incarnation
//	    └───────────────────▲ │        ▲
//	                          └▶ deleted
type stage uint8

const (
	starting stage = iota // before the first Step of a boot
	seeking               // looking for its cluster, or bootstrapping one
	member                // a member of a cluster
	ending                // ended and not serving; a new incarnation begins as soon as it can be persisted
	deleted               // deleted from the cluster, and waiting for an invitation
)

// refuses reports whether this incarnation permanently rejects requests. env.refusal holds the reason.
func (s stage) refuses() bool { return s == ending || s == deleted }

// searches reports whether the node is looking for a cluster.
func (s stage) searches() bool { return s == seeking || s == deleted }
