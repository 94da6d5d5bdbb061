package core

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// env is what every part knows: of the process, of the life that it runs, and of the current input.
type env struct {
	config        Config
	random        *rand.ChaCha8
	stopRequested bool // the process is to end,
	stopping      bool // and has told the others
	nextHeartbeat time.Duration
	lastStepAt    time.Duration

	identity view.Founder // own address, life and share of the secrets
	boot     uint64       // random number of this boot
	stage    stage
	refusal  string // a sentence for clients, while the stage refuses them

	wall     int64 // by which writes are dated, see clocks
	mono     time.Duration
	durable  Position
	readOnly bool // nothing may be put on record: the disk is full, see Input.Full, or
	hangs    bool // has not made anything durable for a while
	memory   Memory
	out      *Output
}

func (e *env) probe(p Probe) { e.out.Probes = append(e.out.Probes, p) }

func (e *env) log(format string, args ...any) {
	e.out.Logs = append(e.out.Logs, fmt.Sprintf(format, args...))
}

// alarm is log for what an operator must act upon.
func (e *env) alarm(format string, args ...any) {
	e.out.Alarms = append(e.out.Alarms, fmt.Sprintf(format, args...))
}

// sendTo hands a message for a founder to the shell; life is zero where it is not known.
func (e *env) sendTo(address string, life view.LifeID, after Position, body wire.Body) {
	e.out.Sends = append(e.out.Sends, Send{To: address, After: after, Message: &wire.Message{From: e.identity.Life, To: life, Body: body}})
}

// sendAs is sendTo in the name of a store, for a sender or a receiver that is no member of it.
func (e *env) sendAs(c *view.Configuration, address string, life view.LifeID, after Position, body wire.Body) {
	e.sendTo(address, life, after, body)
	message := e.out.Sends[len(e.out.Sends)-1].Message
	message.Cluster, message.Epoch = c.Cluster, c.Epoch
}

// outOfSpace tells whether there is no room here for what others write.
func (e *env) outOfSpace() bool { return e.readOnly || e.memory == MemoryFull }

// stage is where the life of a node stands. It decides who is answered, and what is done with a message.
//
//	starting ─▶ seeking ─▶ member ─▶ ending ─▶ seeking, as a new life
//	    └───────────────────▲ │        ▲
//	                          └▶ deleted
type stage uint8

const (
	starting stage = iota // before the first Step of a boot
	seeking               // it looks for the store that it belongs to, or forms one with others
	member                // it belongs to a store
	ending                // its life is over, and it serves nothing; a new one begins as soon as that can be put on record
	deleted               // it was deleted from the view, and looks for a member that wants it back
)

// refuses tells whether requests are refused for good, and refusal says why.
func (s stage) refuses() bool { return s == ending || s == deleted }

// searches tells whether the node asks others for a store.
func (s stage) searches() bool { return s == seeking || s == deleted }
