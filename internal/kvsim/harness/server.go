package harness

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Server is one process of a simulated node. It does the IO for a core.Machine, as httpnode does in production.
// State that only one rule needs belongs in ProcessState.
type Server struct {
	Run             *Run
	Index           int // node index, equal to its netsim.NodeID
	Settings        core.Config
	Machine         *core.Machine
	batches         heldBatches
	Pages           shell.Pages
	Waits           waitTracker
	Stopping        ShutdownState
	memory          ruleStates
	selfObservation Observation // an observation with only server set

	ExpiredAtBoot hlc.Time // keys had expired up to this time, according to the disk

	lowDiskWasFull bool          // lowDiskIsFull when the latest step began
	LeaverSilence  time.Duration // LongestLeaverSilence when the latest step began

	// The state after the latest step.
	Stepped    bool
	Input      core.Input
	Times      processTimes
	wallOffset int64  // the machine's wall time minus its monotonic time, in milliseconds
	Chance     uint64 // random value for sampling checks; derived from the time, not from earlier steps
	Life       view.IncarnationID
	FormerLife view.IncarnationID  // incarnation before the step
	deleted    view.IncarnationID  // the last incarnation that has applied its own deletion
	Adopted    *view.Configuration // configuration after the step, or nil
	Former     *view.Configuration // configuration before the step
	hasLeaver  bool                // a member of Adopted is leaving
	Have       causal.Coverage     // applied vector after the step
	Log        consensus.Status
	logChanged bool           // see hasChanged
	watched    bool           // see WatchNextStep
	Leads      bool           // leads the configuration log
	elected    bool           // became that leader in the step
	Sent       []Transmission // the frames that the step has handed to the network

	// The state of the disk.
	Position    core.Position
	Durable     core.Position // durable log position, as reported to the machine
	restored    []byte        // see restoreAgainIfNeeded
	Ledger      DiskRecordTracker
	configLog   configLogEntries
	syncedUnder *view.Configuration // the configuration when all records were last synced
	syncedIndex uint64              // the applied index of the configuration log at that time

	// The state of its reads, if Cluster.HasColdValues.
	Readable     ReadableRecords
	loads        []pendingLoad
	damaged      damagedRecords
	failedReads  map[string]uint64      // the id of the latest load that has failed, by the key of the record
	readFailedAt map[string]netsim.Time // likewise; a successful read does not remove an entry
	fetchesUntil time.Duration          // see MayAwaitSibling
}

// processTimes records when events last happened to a process.
type processTimes struct {
	started     Moment
	ready       netsim.Time // first became ready; zero if not yet
	stepped     netsim.Time
	Gap         netsim.Time // time between the last two steps
	Entered     Moment      // joined the cluster
	PeerChanged netsim.Time // a peer went down or returned
}

var (
	_ netsim.Node[shell.Packet]    = (*Server)(nil)
	_ netsim.Syncer[shell.Packet]  = (*Server)(nil)
	_ netsim.Stopper[shell.Packet] = (*Server)(nil)
	_ lab.Inspectable              = (*Server)(nil)
	_ netsim.StateEncoder          = (*Server)(nil)
	_ netsim.ProcessEndHandler     = (*Server)(nil)
)

// bootServer creates a node's process from the contents of its disk.
func (r *Run) bootServer(boot netsim.Boot[shell.Packet]) netsim.Node[shell.Packet] {
	config := r.machineConfig()
	config.Address = r.Names[boot.ID]
	config.View = r.Names[:r.Cluster.NumInitialMembers()]
	config.ShardCount = r.Cluster.Shards
	if int(boot.ID) >= r.Cluster.NumInitialMembers() {
		config.View = r.Names[:boot.ID+1]
		config.ShardCount = 0
		if r.Cluster.LosesInitialMembers {
			config.View = r.Names[:r.Cluster.NumInitialMembers()]
		}
	}
	config.View = r.addSurvivorIfViewIsEmptied(&boot, config.View)
	if boot.Unmounted {
		r.configureWithoutVolume(int(boot.ID), &config)
	}
	if !r.Rolling.AwaitsReady { // see machineConfig
		r.Cluster.VaryNodeSettings(r.Seed, int(boot.ID), &config)
	}
	config.Limits.VerifyPeriod = r.Cluster.verifyPeriod(config.Limits.VerifyPeriod)
	config.ReplaceAfter = r.chooseReplaceAfter(int(boot.ID))
	if r.isBeforeUpgrade(int(boot.ID)) {
		config.MaxRelease = r.previousFormats()
	}
	if r.Cluster.Locations != nil {
		config.Location = r.Cluster.Locations[boot.ID]
	}
	config.PhysicalHost = r.physicalHost(&boot)
	if config.MaxWaitingBytes != 0 {
		config.MaxWaitingBytes += 2 * r.LongKeyBytes // otherwise a request for the longest key could only wait alone
	}
	config.ReshardPatience = config.WithDefaults().ReshardPatience // the rules need the default too
	config.AcceptedRestores = r.acceptedRestores()
	config.RareBranch = r.rareBranchHook(boot.ID)
	restored := r.restoreAgainIfNeeded(&boot)
	r.chooseBudget(&boot, &config)
	s := &Server{
		Run: r, Index: int(boot.ID),
		Durable: core.Position(boot.Position), Position: core.Position(boot.Position), Settings: config, restored: restored,
	}
	records := shell.ReadSteps(boot.Records)
	s.ExpiredAtBoot = expiredUpTo(records)
	s.configLog.apply(records)
	machine := shell.NewMachine(boot, &s.Settings, s.openDisk(records))
	s.Machine = machine
	s.Life = machine.Incarnation()
	s.Pages = shell.Pages{
		Machine:           machine,
		Step:              s.step,
		Respond:           s.send,
		CompletionTimeout: r.Cluster.Shell.CompletionTimeout,
		EndsEarly:         r.Cluster.Shell.EndsPagesEarly,
	}
	s.selfObservation.Server = s
	s.Ledger.Have = s.Ledger.Have.Join(machine.Applied())
	r.observeBoot(s, r.observeChangeOfVolume(s, r.Servers[s.Index], &boot), &boot)
	return s
}

// physicalHost returns the host on which a server boots. After the bootstrap, each restart moves it, like a pod.
func (r *Run) physicalHost(boot *netsim.Boot[shell.Packet]) string {
	hosts := r.Cluster.PhysicalHosts
	switch {
	case hosts == nil:
		return ""
	case r.Known.Newest == nil:
		return hosts[boot.ID]
	}
	return hosts[(int(boot.ID)+boot.Count)%len(hosts)]
}

// Start implements netsim.Node.
func (s *Server) Start(now netsim.Clock, out *shell.Outbox) {
	s.Times.started = s.Now()
	s.Run.planNextStop()
	if s.restored != nil {
		out.Append(s.restored)
	}
	for _, probe := range *ProcessState[crashProbes](s) {
		out.Probe(string(probe))
	}
	s.stepWith(now, core.InputWake, nil, out)
}

// Wake implements netsim.Node.
func (s *Server) Wake(now netsim.Clock, out *shell.Outbox) {
	if load := s.takeFinishedLoad(now, out); load != nil {
		s.step(now, core.Input{Kind: core.InputLoaded, Load: load}, out)
		return
	}
	s.stepWith(now, core.InputWake, nil, out)
}

// Synced implements netsim.Syncer.
func (s *Server) Synced(now netsim.Clock, upTo netsim.Position, out *shell.Outbox) {
	s.Durable = core.Position(upTo)
	s.Ledger.markSynced(s.Durable)
	s.Readable.markSynced(s.Durable, s.damaged)
	if s.Durable == s.Position {
		s.markAllSynced()
	}
	s.stepWith(now, core.InputWake, nil, out)
}

// Receive implements netsim.Node.
func (s *Server) Receive(now netsim.Clock, from netsim.NodeID, packet shell.Packet, out *shell.Outbox) {
	if packet.Request != nil {
		s.receiveRequest(now, from, packet.Request, out)
		return
	}
	if packet.Cancel != 0 {
		s.receiveCancel(now, packet.Cancel, out)
		return
	}
	message, err := s.Run.decodeFrame(from, packet.Frame)
	if err != nil {
		panic(fmt.Errorf("a peer sent what does not decode: %w", err))
	}
	s.Run.Effort.bytes += uint64(len(packet.Frame))
	s.Run.Known.observeMessage(int(from), message)
	s.stepWith(now, core.InputMessage, message, out)
	s.recordDeferral(message)
}

// step feeds one input to the machine, runs the rules on its output, and performs the output's effects.
func (s *Server) step(now netsim.Clock, input core.Input, outbox *shell.Outbox) {
	s.Input.Request = input.Request
	s.Input.Load = input.Load
	s.stepWith(now, input.Kind, input.Message, outbox)
	s.Input.Request = core.Request{}
	s.Input.Load = nil
}

// HasFullDisk reports whether the latest step had to be read-only, because the disk was full.
func (s *Server) HasFullDisk() bool { return s.Input.Full || s.lowDiskWasFull && s.lowDiskIsFull() }

// lowDiskIsFull reports whether the disk is low on space, and the node belongs to no cluster (§3).
func (s *Server) lowDiskIsFull() bool {
	return s.Input.Disk != core.DiskFree && s.Machine.Configuration() == nil
}

// stepWith is like step for an input without a request. It avoids copies of the input, which is large.
func (s *Server) stepWith(now netsim.Clock, kind core.InputKind, message *wire.Message, outbox *shell.Outbox) {
	r := s.Run
	input := &s.Input
	out := &s.Run.Output
	s.LeaverSilence = s.LongestLeaverSilence(now.Mono.Duration() - input.Mono)
	s.trackFetches(now)
	s.trackUnreadableValues()
	input.Kind = kind
	input.Message = message
	r.Received = message
	r.Outbox = outbox
	input.Wall = now.Wall / int64(milli)
	input.Mono = now.Mono.Duration()
	input.Durable = s.Durable
	input.Full = outbox.DiskFull()
	input.Memory = shell.MemoryOf(outbox)
	if r.Cluster.LowDisks {
		input.Disk = core.DiskPressure(input.Memory)
		input.Memory = core.MemoryFree
		s.lowDiskWasFull = s.lowDiskIsFull()
	}
	input.StoreBytes = s.loweredBudget()
	input.Records = s.recordPressure()
	input.Snapshotting = r.Cluster.Shell.PausesCollection && s.Pages.PausesCollection(now)
	r.acceptRealLosses(s)
	s.Machine.Step(*input, out)
	s.Sent = s.Sent[:0]
	s.transmitRelayed(out, outbox)
	s.appendRecords(out, outbox)
	s.beginLoads(now, out.Loads, outbox)
	s.observeStep(outbox)
	s.applyOutput(now, out, outbox)
	r.runHooks(AtOutput, &s.selfObservation)
	s.advancePages(now, outbox)
	s.checkWaitingRequests()
	s.advanceRestart(now, outbox)
}

// transmitRelayed sends a message that only travels through the server, and hides it from the rules, which concern a
// node's own messages.
func (s *Server) transmitRelayed(out *core.Output, outbox *shell.Outbox) {
	if !s.Run.Received.IsRelayedBy(s.Life) {
		return
	}
	s.Run.Received = nil
	out.Sends = slices.DeleteFunc(out.Sends, func(send core.OutgoingMessage) bool {
		relayed := send.Message.IsRelayedBy(s.Life)
		if relayed {
			s.transmit(&send, outbox)
		}
		return relayed
	})
}

// advancePages continues the pending pages, and sets the timer for them.
func (s *Server) advancePages(now netsim.Clock, out *shell.Outbox) {
	if s.Pages.Advance(now, s.Durable, out) {
		out.WakeAt(s.flushBatches(now, s.Pages.WakeAt(s.nextLoadDue(netsim.Time(s.Waits.Wake))), out))
	}
}

// appendRecords appends the records of a step to the disk.
func (s *Server) appendRecords(out *core.Output, outbox *shell.Outbox) {
	b := &s.Run.buffers
	b.logRecords = decodeLogRecords(b.logRecords[:0], out.Records)
	s.Ledger.Before = s.Position
	if len(out.Records) == 0 {
		return
	}
	if out.Forget {
		s.Ledger = DiskRecordTracker{Before: s.Position} // all earlier records are void, and no output refers to them
		s.Readable.forget()
	}
	b.scratch = shell.AppendRecords(b.scratch[:0], out)
	s.Position = core.Position(outbox.Append(b.scratch))
	b.records = shell.ReadRecords(b.arena.clone(b.scratch), b.records[:0])
	s.Ledger.append(s.Position, b.records)
	s.Readable.append(s.Position, b.records)
}

// applyOutput performs the effects in a machine's output.
func (s *Server) applyOutput(now netsim.Clock, out *core.Output, outbox *shell.Outbox) {
	r := s.Run
	s.Waits.recordStep(now, out, s.Settings.SuspectAfter)
	for i := range out.Sends {
		s.sendOrBatch(now, &out.Sends[i], outbox)
		r.observeForwarding(s, &out.Sends[i])
	}
	for i := range out.Replies {
		if out.Replies[i].ID >= shell.FirstPartID {
			out.Replies[i].Token = r.buffers.arena.clone(out.Replies[i].Token)
			s.Pages.HandlePart(now, out.Replies[i])
			continue
		}
		s.sendResponse(&out.Replies[i], outbox)
	}
	if s.elected && r.Cluster.Administration.Clients > 0 {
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
	r.reportShardLogPhases(outbox)
	s.scrambleWrittenRecords(out.Records)
	outbox.WakeAt(s.flushBatches(now, s.nextLoadDue(netsim.Time(out.WakeAt)), outbox))
}

// Recover returns a second machine that starts from all records on the server's disk.
func (s *Server) Recover() (*core.Machine, error) {
	return core.New(s.Settings, s.AllRecords(), s.Position)
}

// AllRecords returns the records that the server has written, in order. They are valid until the next call
// or the next step, and must not be modified.
func (s *Server) AllRecords() []core.Record {
	b := &s.Run.buffers
	b.records = b.records[:0]
	for step := range s.Run.World.ScanLog(s.ID()) {
		b.records = shell.ReadRecords(step, b.records)
	}
	return b.records
}

// markAllSynced records that the machine's entire state is on disk.
func (s *Server) markAllSynced() {
	s.syncedUnder = s.Machine.Configuration()
	s.syncedIndex = s.Machine.LogStatus().Applied
}

// HasDurablyApplied reports whether DurablyApplied covers a write in a slot.
func (s *Server) HasDurablyApplied(slot shard.Slot, write causal.Dot) bool {
	return s.Have.At(slot).Covers(write) && s.Ledger.Have.At(slot).Covers(write)
}

// DurablyApplied returns the part of the applied vector that is on disk.
func (s *Server) DurablyApplied() (durable causal.Coverage) {
	for _, applied := range s.Have {
		for _, part := range s.Ledger.Have.RestrictToSlots(&applied.Slots) {
			part.Vector = part.Vector.Intersect(applied.Vector) // the node may have lost and regained these slots
			durable = durable.Join(causal.Coverage{part})
		}
	}
	return durable
}

// ID returns the server's ID in the simulation.
func (s *Server) ID() netsim.NodeID { return netsim.NodeID(s.Index) }

// FaultTarget returns the node whose faults hit the server. It differs from ID only beyond netsim.MaxNodes servers.
func (s *Server) FaultTarget() netsim.NodeID { return s.Run.hostOf(s.Index) }

// IsWiped reports whether the disk was lost since the process last ran.
func (s *Server) IsWiped() bool {
	return s.Durable > 0 && s.Run.World.Appended(s.ID()) == 0 && s.Run.Impact.volumes.away[s.Index] != s
}

// HasLostSyncedRecords is like IsWiped, but includes a crash after a false sync. Impact.DiskLied reports that only from
// the next start on.
func (s *Server) HasLostSyncedRecords() bool {
	return core.Position(s.Run.World.Appended(s.ID())) < s.Durable
}

// AppendState implements netsim.StateEncoder.
func (s *Server) AppendState(buf []byte) []byte { return s.Machine.AppendState(buf) }

// LongestLeaverSilence returns the longest time for which the server has not heard from a leaving member, once elapsed
// has passed since its latest step. It returns -1 if no member is leaving.
func (s *Server) LongestLeaverSilence(elapsed time.Duration) time.Duration {
	longest := time.Duration(-1)
	if s.Adopted == nil || !s.hasLeaver {
		return longest
	}
	for i := range s.Adopted.Members {
		if s.Adopted.Members[i].Leaving {
			longest = max(longest, s.Machine.MemberSilentFor(i)+elapsed)
		}
	}
	return longest
}
