package invariants

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Packet is a message on the simulated network.
type Packet = shell.Packet

// server is one process of a simulated node. It does the IO for a core.Machine, as httpnode does in production.
// State that only one rule needs belongs in processState.
type server struct {
	run             *run
	index           int // node index, equal to its netsim.NodeID
	settings        core.Config
	machine         *core.Machine
	batches         heldBatches
	pages           shell.Pages
	waits           waitTracker
	stopping        shutdownState
	memory          ruleStates
	selfObservation observation // an observation with only server set

	leaverSilence time.Duration // longestLeaverSilence when the latest step began

	// The state after the latest step.
	stepped    bool
	input      core.Input
	times      processTimes
	wallOffset int64  // the machine's wall time minus its monotonic time, in milliseconds
	chance     uint64 // random value for sampling checks; derived from the time, not from earlier steps
	life       view.IncarnationID
	formerLife view.IncarnationID  // incarnation before the step
	adopted    *view.Configuration // configuration after the step, or nil
	former     *view.Configuration // configuration before the step
	have       causal.Coverage     // applied vector after the step
	log        consensus.Status
	leads      bool // leads the configuration log
	elected    bool // became that leader in the step
	reborn     bool // learned of a false sync only after the cluster had settled

	// The state of the disk.
	position    core.Position
	durable     core.Position // durable log position, as reported to the machine
	ledger      diskRecordTracker
	synced      causal.Coverage     // the part of the applied vector known to be on disk
	syncedUnder *view.Configuration // configuration at that time

	hot hotRuleState
}

// processTimes records when events last happened to a process.
type processTimes struct {
	started     netsim.Time
	ready       netsim.Time // first became ready; zero if not yet
	stepped     netsim.Time
	gap         netsim.Time // time between the last two steps
	entered     netsim.Time // joined the cluster
	peerChanged netsim.Time // a peer went down or returned
}

var (
	_ netsim.Node[Packet]      = (*server)(nil)
	_ netsim.Syncer[Packet]    = (*server)(nil)
	_ netsim.Stopper[Packet]   = (*server)(nil)
	_ netsim.StateEncoder      = (*server)(nil)
	_ netsim.ProcessEndHandler = (*server)(nil)
)

// bootServer creates a node's process from the contents of its disk.
func (r *run) bootServer(boot netsim.Boot[Packet]) netsim.Node[Packet] {
	config := r.machineConfig()
	config.Address, config.View, config.ShardCount = r.names[boot.ID], r.names[:r.scenario.numInitialMembers()], r.scenario.Shards
	if int(boot.ID) >= r.scenario.numInitialMembers() {
		config.View, config.ShardCount = r.names[:boot.ID+1], 0
		if r.scenario.LosesInitialMembers {
			config.View = r.names[:r.scenario.numInitialMembers()]
		}
	}
	config.View = r.addSurvivorIfViewIsEmptied(&boot, config.View)
	if !r.rolling.awaitsReady { // see machineConfig
		r.scenario.varyNodeSettings(r.seed, int(boot.ID), &config)
	}
	if r.scenario.Workload.Variety && config.MaxWaitingBytes != 0 {
		config.MaxWaitingBytes += 2 * maxKeyLength // otherwise no request for the longest key could wait
	}
	config.ReshardPatience = cmp.Or(config.ReshardPatience, 30*time.Second) // the rules need the default too
	machine := shell.NewMachine(boot, &config)
	s := &server{
		run: r, index: int(boot.ID), machine: machine, life: machine.Incarnation(),
		durable: core.Position(boot.Position), position: core.Position(boot.Position), settings: config,
	}
	s.pages = shell.Pages{Machine: machine, Step: s.step, Respond: s.sendPage, CompletionTimeout: completionTimeout, EndsEarly: true}
	s.selfObservation.server, s.ledger.have = s, s.ledger.have.Join(machine.Applied())
	r.observeBoot(s, r.servers[s.index], &boot)
	return s
}

// Start implements netsim.Node.
func (s *server) Start(now netsim.Clock, out *netsim.Outbox[Packet]) {
	s.times.started = s.run.world.Now()
	s.run.planNextStop()
	for _, probe := range *processState[crashProbes](s) {
		out.Probe(string(probe))
	}
	s.stepWith(now, core.InputWake, nil, out)
}

// Wake implements netsim.Node.
func (s *server) Wake(now netsim.Clock, out *netsim.Outbox[Packet]) {
	s.stepWith(now, core.InputWake, nil, out)
}

// Synced implements netsim.Syncer.
func (s *server) Synced(now netsim.Clock, upTo netsim.Position, out *netsim.Outbox[Packet]) {
	s.durable = core.Position(upTo)
	s.ledger.markSynced(s.durable)
	if s.durable == s.position {
		s.markAllSynced()
	}
	s.stepWith(now, core.InputWake, nil, out)
}

// Receive implements netsim.Node.
func (s *server) Receive(now netsim.Clock, from netsim.NodeID, packet Packet, out *netsim.Outbox[Packet]) {
	if packet.Request != nil {
		s.receiveRequest(now, packet.Request, out)
		return
	}
	if packet.Cancel != 0 {
		s.receiveCancel(now, packet.Cancel, out)
		return
	}
	message, err := s.run.decodeFrame(from, packet.Frame)
	if err != nil {
		panic(fmt.Errorf("a peer sent what does not decode: %w", err))
	}
	s.run.effort.bytes += uint64(len(packet.Frame))
	s.run.oracle.observeMessage(int(from), message)
	if b, ok := message.Body.(*wire.Batch); ok && s.run.impact.diskLied {
		s.run.recordDuplicateDots(b)
	}
	s.stepWith(now, core.InputMessage, message, out)
}

// receiveRequest handles a client's request. Each request has its own connection, so a duplicate is an artifact of
// the simulated network and is dropped.
func (s *server) receiveRequest(now netsim.Clock, ask *shell.Request, out *netsim.Outbox[Packet]) {
	number := int32(ask.ID) - 1
	f := &s.run.opStates[number]
	if f.delivered {
		return
	}
	f.delivered, f.server, f.life = true, s.index, s.machine.Incarnation()
	f.process = s
	s.run.checkRules(atRequest, observation{server: s, number: number})
	waiting := s.machine.WaitingRequestCount()
	s.run.explainToken(number)
	if ask.Op == wire.OpList {
		s.pages.Start(now, ask, out)
		s.advancePages(now, out)
	} else {
		s.step(now, core.Input{Kind: core.InputRequest, Request: ask.Request}, out)
	}
	f.waited = f.replies == 0 && !f.forwarded && s.machine.WaitingRequestCount() > waiting
	if f.waited && s.run.shouldExplain(number) {
		s.explainWait(number)
		s.run.emitReasons(out)
	}
	if f.replies == 0 {
		s.waits.addRequest(number)
		out.DiskFull() // marks a full-disk fault as having had an effect, which digests include
		s.run.checkRules(atWait, observation{server: s, number: number})
	}
	if f.hungUp {
		s.receiveCancel(now, ask.ID, out)
	}
}

// receiveCancel handles a client's disconnect.
func (s *server) receiveCancel(now netsim.Clock, id core.RequestID, out *netsim.Outbox[Packet]) {
	f, number := &s.run.opStates[id-1], int32(id)-1
	f.hungUp = s.run.scenario.MaxLateWriteDelay > 0 // a connection is ordered, so the request is read before the close
	if !f.delivered || f.server != s.index || f.replies > 0 {
		return
	}
	s.waits.open = slices.DeleteFunc(s.waits.open, func(request waitingRequest) bool { return request.number == number })
	if s.run.plan[number].Op == wire.OpList {
		s.pages.Cancel(now, id, out)
		return
	}
	s.step(now, core.Input{Kind: core.InputCancel, Request: core.Request{ID: id}}, out)
}

// step feeds one input to the machine, runs the rules on its output, and performs the output's effects.
func (s *server) step(now netsim.Clock, input core.Input, outbox *netsim.Outbox[Packet]) {
	s.input.Request = input.Request
	s.stepWith(now, input.Kind, input.Message, outbox)
	s.input.Request = core.Request{}
}

// stepWith is like step for an input without a request. It avoids copies of the input, which is large.
func (s *server) stepWith(now netsim.Clock, kind core.InputKind, message *wire.Message, outbox *netsim.Outbox[Packet]) {
	r, input, out := s.run, &s.input, &s.run.output
	s.leaverSilence = s.longestLeaverSilence(now.Mono.Duration() - input.Mono)
	input.Kind, input.Message, r.received = kind, message, message
	input.Wall, input.Mono = now.Wall/int64(milli), now.Mono.Duration()
	input.Durable, input.Full, input.Memory = s.durable, outbox.DiskFull(), shell.MemoryOf(outbox)
	s.machine.Step(*input, out)
	s.transmitRelayed(out, outbox)
	s.appendRecords(out, outbox)
	s.observeStep(outbox)
	s.applyOutput(now, out, outbox)
	s.advancePages(now, outbox)
	s.checkWaitingRequests()
	s.advanceRestart(now, outbox)
}

// transmitRelayed sends a message that only travels through the server, and hides it from the rules, which concern a
// node's own messages.
func (s *server) transmitRelayed(out *core.Output, outbox *netsim.Outbox[Packet]) {
	if !s.run.received.IsRelayedBy(s.life) {
		return
	}
	s.run.received = nil
	out.Sends = slices.DeleteFunc(out.Sends, func(send core.OutgoingMessage) bool {
		relayed := send.Message.IsRelayedBy(s.life)
		if relayed {
			s.transmit(&send, outbox)
		}
		return relayed
	})
}

// completionTimeout is how long a page waits for the writes that its values depend on.
const completionTimeout = 2 * netsim.Second

// advancePages continues the pending pages, and sets the timer for them.
func (s *server) advancePages(now netsim.Clock, out *netsim.Outbox[Packet]) {
	if s.pages.Advance(now, s.durable, out) {
		out.WakeAt(s.flushBatches(now, s.pages.WakeAt(netsim.Time(s.waits.wake)), out))
	}
}

// sendPage sends a finished page to its client.
func (s *server) sendPage(page *shell.Response, out *netsim.Outbox[Packet]) {
	s.run.opStates[page.ID-1].replies++
	out.Send(s.run.clientNode(s.run.plan[page.ID-1].Client), Packet{Response: page}, netsim.Position(page.After))
}

// appendRecords appends the records of a step to the disk.
func (s *server) appendRecords(out *core.Output, outbox *netsim.Outbox[Packet]) {
	b := &s.run.buffers
	b.logRecords = decodeLogRecords(b.logRecords[:0], out.Records)
	if s.ledger.before = s.position; len(out.Records) == 0 {
		return
	}
	if out.Forget {
		s.ledger = diskRecordTracker{before: s.position} // all earlier records are void, and no output refers to them
	}
	b.scratch = shell.AppendRecords(b.scratch[:0], out)
	s.position = core.Position(outbox.Append(b.scratch))
	b.records = shell.ReadRecords(b.arena.clone(b.scratch), b.records[:0])
	s.ledger.append(s.position, b.records)
}

// applyOutput performs the effects in a machine's output.
func (s *server) applyOutput(now netsim.Clock, out *core.Output, outbox *netsim.Outbox[Packet]) {
	r := s.run
	s.waits.recordStep(now, out)
	for i := range out.Sends {
		s.sendOrBatch(now, &out.Sends[i], outbox)
		r.observeForwarding(s, &out.Sends[i])
		if r.trace.wanted {
			s.explainSend(out.Sends[i].To, out.Sends[i].Message)
		}
	}
	for i := range out.Replies {
		if out.Replies[i].ID >= shell.FirstPartID {
			s.pages.HandlePart(now, out.Replies[i])
			continue
		}
		s.explainResponse(int32(out.Replies[i].ID)-1, out.Replies[i].Status, out.Replies[i].Reason)
		s.sendResponse(&out.Replies[i], outbox)
	}
	r.emitReasons(outbox)
	if s.elected && r.scenario.Administration.Clients > 0 {
		outbox.Probe(probeLeads)
	}
	for _, probe := range out.Probes {
		outbox.Probe(string(probe))
	}
	for _, d := range r.ruleSet.detectors {
		if d.reached(s, out) {
			outbox.Probe(string(d.probe))
		}
	}
	s.scrambleWrittenRecords(out.Records)
	outbox.WakeAt(s.flushBatches(now, netsim.Time(out.WakeAt), outbox))
}

// sendResponse sends a response to its client.
func (s *server) sendResponse(response *core.Response, outbox *netsim.Outbox[Packet]) {
	r := s.run
	s.attachTombstone(response)
	number := int32(response.ID) - 1
	if !r.checkRules(atReply, observation{server: s, response: response, number: number}) {
		return
	}
	f := &r.opStates[number]
	f.replies++
	if w := r.oracle.lookupWrite(response.Dot); w != nil {
		w.told = true
	}
	kept := &r.responses[number]
	if f.replies > 1 { // the first response may still be in flight
		kept = new(shell.Response)
	}
	*kept = shell.Response{Response: *response}
	kept.Token = r.buffers.arena.clone(response.Token)
	outbox.Send(r.clientNode(r.plan[number].Client), Packet{Response: kept}, netsim.Position(response.After))
}

// markAllSynced records that the machine's entire state is on disk.
func (s *server) markAllSynced() {
	s.synced, s.syncedUnder = s.machine.Applied().CopyInto(s.synced), s.machine.Configuration()
}

// id returns the server's ID in the simulation.
func (s *server) id() netsim.NodeID { return netsim.NodeID(s.index) }

// isWiped reports whether the disk was lost since the process last ran.
func (s *server) isWiped() bool { return s.durable > 0 && s.run.world.Appended(s.id()) == 0 }

// AppendState implements netsim.StateEncoder.
func (s *server) AppendState(buf []byte) []byte { return s.machine.AppendState(buf) }
