package core

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// nodeEnv is the state that all components of a Machine share. It describes the process, the node's identity and the
// input that is being handled.
type nodeEnv struct {
	config        Config
	random        *rand.ChaCha8
	stopRequested bool // a graceful shutdown has been requested
	stopping      bool // the shutdown has been announced to the peers
	nextHeartbeat time.Duration
	lastStepAt    time.Duration

	identity view.InitialMember // this node's address, incarnation and share of the cluster secret
	boot     uint64             // random id of this boot
	stage    lifecycleStage
	refusal  string // message for clients while the stage rejects requests

	quarantine quarantine

	wall         int64 // wall time for timestamps; see clockTracker
	mono         time.Duration
	durable      Position
	readOnly     bool           // no records may be written: the disk is full (see Input.Full) or hangs
	diskHangs    bool           // the disk has made nothing durable for a while
	lowDisk      bool           // see Input.Disk
	memory       MemoryPressure // includes the effect of a low disk
	records      RecordPressure
	overShare    AccountPressure
	snapshotting bool // see Input.Snapshotting
	out          *Output

	unsentReplyBytes int // see Input
}

// beginIncarnation forgets the identity of the node, and starts a boot.
func (e *nodeEnv) beginIncarnation() {
	e.identity = view.InitialMember{Address: e.config.Address}
	e.stage = stageStarting
	e.refusal = ""
	e.quarantine = quarantine{}
	e.boot = e.random.Uint64() | 1
}

func (e *nodeEnv) restoreIdentity(r *codec.Reader) {
	e.identity.Life = view.IncarnationID(r.Fixed64())
	copy(e.identity.Key[:], r.Raw(len(e.identity.Key)))
}

// readInput records the circumstances of a Step that need no reaction.
func (e *nodeEnv) readInput(input *Input, output *Output) {
	e.out = output
	e.mono = input.Mono
	e.durable = input.Durable
	e.records = input.Records
	e.overShare = input.OverShare
	e.snapshotting = input.Snapshotting
	e.unsentReplyBytes = input.UnsentReplyBytes
}

func (e *nodeEnv) readSpace(input *Input) {
	e.memory = max(input.Memory, MemoryPressure(input.Disk))
	e.lowDisk = input.Disk != DiskFree
}

// setDiskState reports whether the given state of the disk has changed readOnly.
func (e *nodeEnv) setDiskState(full, hangs bool) (changed bool) {
	was := e.readOnly
	e.diskHangs = hangs
	e.readOnly = full || hangs
	return e.readOnly != was
}

// setWallOffset sets the wall time to the monotonic time plus millis.
func (e *nodeEnv) setWallOffset(millis int64) { e.wall = millis + e.mono.Milliseconds() }

func (e *nodeEnv) markStepped() { e.lastStepAt = e.mono }

func (e *nodeEnv) enterStage(stage lifecycleStage) { e.stage = stage }

func (e *nodeEnv) setRefusal(message string) { e.refusal = message }

func (e *nodeEnv) requestStop() { e.stopRequested = true }

func (e *nodeEnv) markStopping() { e.stopping = true }

func (e *nodeEnv) releaseImports() { e.config.HoldImports = false }

func (e *nodeEnv) expectCluster(id uint64) { e.config.ExpectedCluster = id }

// probe records that the rare code path p was reached, by adding p to the output of this Step.
func (e *nodeEnv) probe(p Probe) { e.out.Probes = append(e.out.Probes, p) }

func (e *nodeEnv) log(format string, args ...any) {
	e.out.Logs = append(e.out.Logs, fmt.Sprintf(format, args...))
}

// warn is like log, for events that may lose writes.
func (e *nodeEnv) warn(format string, args ...any) {
	e.out.Warnings = append(e.out.Warnings, fmt.Sprintf(format, args...))
}

// alarm is like log, for messages that require action by the operator.
func (e *nodeEnv) alarm(format string, args ...any) {
	e.out.Alarms = append(e.out.Alarms, fmt.Sprintf(format, args...))
}

// sendToAddress queues a message for the node at address, and leaves the cluster id in its header empty. receiver is
// that node's incarnation id, or zero if it is unknown.
func (e *nodeEnv) sendToAddress(address string, receiver view.IncarnationID, after Position, body wire.Body) {
	e.out.Sends = append(e.out.Sends, OutgoingMessage{To: address, After: after, Message: &wire.Message{From: e.identity.Life, To: receiver, Body: body}})
}

// sendWithClusterHeader is like sendToAddress, but puts the cluster id and epoch of c in the message. It is used when
// the sender or the receiver is not a member.
func (e *nodeEnv) sendWithClusterHeader(c *view.Configuration, address string, receiver view.IncarnationID, after Position, body wire.Body) {
	e.sendToAddress(address, receiver, after, body)
	message := e.out.Sends[len(e.out.Sends)-1].Message
	message.Cluster, message.Epoch = c.Cluster, c.Epoch
}

// isOutOfSpace reports whether this node has no disk space or memory for replicated writes.
func (e *nodeEnv) isOutOfSpace() bool { return e.readOnly || e.memory == MemoryFull }

func (e *nodeEnv) heartbeatTimer() timer { return timer(e.nextHeartbeat) }

func (e *nodeEnv) scheduleHeartbeat(delay time.Duration) { e.nextHeartbeat = e.mono + delay }

func (e *nodeEnv) hastenHeartbeat() { e.scheduleHeartbeat(0) }

// lifecycleStage is the lifecycle stage of an incarnation. It determines how requests and messages are handled.
//
//	starting ─▶ seeking ─▶ member ─▶ ending ─▶ seeking, as a new incarnation
//	    └───────────────────▲ │        ▲
//	                          └▶ deleted
type lifecycleStage uint8

const (
	stageStarting lifecycleStage = iota // before the first Step of a boot
	stageSeeking                        // looking for its cluster, or bootstrapping one
	stageMember                         // a member of a cluster
	stageEnding                         // ended and not serving; unless quarantined, it starts over as soon as its disk allows
	stageDeleted                        // deleted from the cluster, and waiting for an invitation
)

// hasEnded reports whether this incarnation of the node was deleted or has lost its data, and so permanently rejects
// requests. nodeEnv.refusal holds the reason.
func (s lifecycleStage) hasEnded() bool { return s == stageEnding || s == stageDeleted }

// mustStartOver reports whether the incarnation has ended, and a new one can be persisted.
func (e *nodeEnv) mustStartOver() bool { return e.isWorkOver() && !e.isQuarantined() }

// isWorkOver reports whether the incarnation does no further work, because it starts over or is quarantined.
func (e *nodeEnv) isWorkOver() bool { return e.stage == stageEnding && !e.readOnly }

// isSeekingCluster reports whether the node is looking for a cluster.
func (s lifecycleStage) isSeekingCluster() bool { return s == stageSeeking || s == stageDeleted }

// formatCount formats a count with a noun, such as "1 node" or "2 nodes".
func formatCount(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// reportAcceptedWrite adds the write that was made for the client request c to Output.Accepted.
func (e *nodeEnv) reportAcceptedWrite(c *call, dot causal.Dot) {
	accepted := AcceptedWrite{Dot: dot, Life: e.identity.Life, Request: c.request}
	if c.isForwardedByMember() {
		accepted.Life, accepted.Request = cmp.Or(c.client, c.forwarder), RequestID(c.origin)
	}
	e.out.Accepted = append(e.out.Accepted, accepted)
}

// reportInternalWrites adds writes that no client has requested directly to Output.Accepted, which retains the slice.
func (e *nodeEnv) reportInternalWrites(writes []store.Version) {
	for i := range writes {
		e.out.Accepted = append(e.out.Accepted, AcceptedWrite{Dot: writes[i].Dot, Life: e.identity.Life, Made: &writes[i]})
	}
}

// recordWindow returns how long to keep an idempotency record or a decision. brief is as in hidden.Step.
func (e *nodeEnv) recordWindow(brief bool) time.Duration {
	if brief {
		return min(e.config.RepeatWindow, e.config.Limits.BriefWindow)
	}
	return e.config.RepeatWindow
}

// generateIncarnation picks a new random identity for this node: its incarnation id, and its contribution to the
// cluster secret.
func (e *nodeEnv) generateIncarnation() {
	e.identity.Life = view.IncarnationID(e.random.Uint64()>>1 | 1) // the configuration log reserves the two highest ids
	for i := range e.identity.Key {
		e.identity.Key[i] = byte(e.random.Uint64())
	}
}
