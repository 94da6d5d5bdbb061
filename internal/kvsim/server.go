package kvsim

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// server is one boot of a store node: the shell around a core.Machine, as httpnode is in the real
// world, and the place where the harness watches it.
type server struct {
	run         *run
	index       int   // of the node; also its netsim.NodeID
	wall        int64 // of its clock when it made its last step, in milliseconds
	machine     *core.Machine
	durable     core.Position   // told to the machine
	position    core.Position   // of the disk
	have        causal.Coverage // what the machine covered after the latest step
	unsynced    bool            // the process before this one had applied what its disk lost
	betrayed    bool            // it had been told that what the disk lost was durable
	reborn      bool            // it has learned that only after the world had settled, and begun a new life
	more        bool            // it had not known that all of this was durable
	stepped     bool
	life        view.LifeID         // after the latest step
	adopted     *view.Configuration // in force after the latest step, nil for none
	former      *view.Configuration // in force before it
	synced      causal.Coverage     // of what the machine covers, that surely is on the disk
	syncedUnder *view.Configuration // in force then
	deleted     bool                // it has said that it was deleted from the view
	leads       bool                // the configuration log
	ledger      ledger
	settings    core.Config // that it was started with
	memory      core.Memory // that it was told of in the latest step
	stuck       netsim.Time // since when its disk has finished nothing, though it has something to do; zero: it has not
	waits       waits
	shell       shell
	parts       parts
	copying     copying
	complete    shard.Set              // of which it had everything after the latest step
	gave        map[view.LifeID]uint64 // who has given it a whole copy, by the epoch
	toldTime    bool                   // by others, in this process
	begun       view.LifeID            // that had its first step in this process
	stopping    stopping
	began       netsim.Time // its first step
	entered     netsim.Time // it belongs to the store, in this process
	missed      []before    // what others had when it began or went on, until it is ready
	misdates    bool        // its clock is wrong
	mail        mail
	naps        naps
	stirred     netsim.Time // another one fell silent, or was heard again
	adoptedAt   netsim.Time // it got to its epoch
	changed     netsim.Time // it got its configuration
	handed      netsim.Time // it got a configuration without the entries before it
	listings    []*listing
	parted      uint64 // questions for parts of listings so far
	turning     bool   // it goes on with its listings
	met         met
	sure        bool // it has been ready in this process
	said        echo
	traces
}

var (
	_ netsim.Node[Packet]    = (*server)(nil)
	_ netsim.Syncer[Packet]  = (*server)(nil)
	_ netsim.Stopper[Packet] = (*server)(nil)
	_ netsim.Stater          = (*server)(nil)
)

// bootServer makes the process of a store node from what its disk kept.
func (r *run) bootServer(boot netsim.Boot[Packet]) netsim.Node[Packet] {
	config := r.settings()
	config.Address = r.names[boot.ID]
	config.View, config.ShardCount = r.names[:r.scenario.founders()], r.scenario.Shards
	if int(boot.ID) >= r.scenario.founders() {
		config.View, config.ShardCount = r.names[:boot.ID+1], 0
		if r.scenario.Forgets {
			config.View = r.names[:r.scenario.founders()]
		}
	}
	r.scenario.vary(r.seed, int(boot.ID), &config)
	for i := range 4 {
		word := netsim.Seed(boot.Random).At(uint64(i))
		binary.BigEndian.PutUint64(config.Entropy[8*i:], word)
	}
	var records []core.Record
	for _, step := range boot.Records {
		records = readRecords(step, records)
	}
	machine, err := core.New(config, records, core.Position(boot.Position))
	if err != nil {
		panic(fmt.Errorf("core.New: %w", err))
	}
	s := &server{
		run: r, index: int(boot.ID), machine: machine, life: machine.Life(),
		durable: core.Position(boot.Position), position: core.Position(boot.Position), settings: config,
		complete: machine.Complete(), gave: make(map[view.LifeID]uint64),
	}
	wiped := false
	if old := r.servers[s.index]; old != nil {
		s.betrayed = boot.Synced > boot.Position
		s.unsynced, s.more = old.position > s.position, old.durable < s.position
		if wiped = boot.Wiped && (old.durable > 0 || r.shadow.lifeShown[s.index]); wiped { // else nobody knows of what was there
			r.spills(old)
		}
		r.followed(old, boot.Ended)
	}
	s.ledger.have = s.ledger.have.Join(machine.Have())
	r.servers[s.index] = s
	r.booted(s, wiped)
	return s
}

// Start implements netsim.Node.
func (s *server) Start(now netsim.Clock, out *netsim.Outbox[Packet]) {
	s.run.planTurn()
	if s.unsynced {
		out.Probe(ProbeCrashUnsynced)
	}
	if s.betrayed {
		out.Probe(ProbeBetrayed)
	}
	if s.more {
		out.Probe(ProbeTailKept)
	}
	s.step(now, core.Input{Kind: core.InputWake}, out)
}

// Wake implements netsim.Node.
func (s *server) Wake(now netsim.Clock, out *netsim.Outbox[Packet]) {
	s.step(now, core.Input{Kind: core.InputWake}, out)
	s.naps.note(s.run, s)
}

// Synced implements netsim.Syncer.
func (s *server) Synced(now netsim.Clock, upTo netsim.Position, out *netsim.Outbox[Packet]) {
	s.durable, s.stuck = core.Position(upTo), 0
	s.ledger.synced(s.durable)
	if s.durable == s.position {
		s.noteSynced()
	}
	s.step(now, core.Input{Kind: core.InputWake}, out)
}

// Receive implements netsim.Node.
func (s *server) Receive(now netsim.Clock, from netsim.NodeID, packet Packet, out *netsim.Outbox[Packet]) {
	if packet.ask != nil {
		s.receiveAsk(now, packet.ask, out)
		return
	}
	if packet.cancelled != 0 {
		s.receiveCancel(now, packet.cancelled, out)
		return
	}
	message, err := s.run.decode(from, packet.frame)
	if err != nil {
		panic(fmt.Errorf("a peer sent what does not decode: %w", err))
	}
	s.run.shadow.overhear(int(from), message)
	if b, ok := message.Body.(*wire.Batch); ok && s.run.betrayed {
		s.run.noteNamesakes(b)
	}
	s.run.received, s.run.receiver, s.run.first = message, s.machine.Life(), s.run.handsOn(message)
	if _, ok := message.Body.(*wire.Notice); ok {
		s.toldTime = true
	}
	s.receives(message, packet.frame)
	s.step(now, core.Input{Kind: core.InputMessage, Message: message}, out)
	s.run.received = nil
}

// receiveAsk takes a client's request. It came over a connection of its own, so a copy of it is an
// artefact of the simulated network and not delivered.
func (s *server) receiveAsk(now netsim.Clock, ask *ask, out *netsim.Outbox[Packet]) {
	f := &s.run.fates[ask.request.ID-1]
	if f.delivered {
		return
	}
	f.delivered, f.server, f.life = true, s.index, s.machine.Life()
	f.round = s.ballots.asked
	f.process, f.counted = s, s.run.inOrder && s.run.countsOn(s)
	waiting := s.machine.Waiting()
	s.run.explainToken(int32(ask.request.ID) - 1)
	if ask.request.Op == wire.OpList {
		s.receiveListing(now, int32(ask.request.ID)-1, &ask.request, out)
	} else {
		s.step(now, core.Input{Kind: core.InputRequest, Request: ask.request}, out)
	}
	f.waited = f.replies == 0 && !f.forwarded && s.machine.Waiting() > waiting
	if f.waited && s.run.explains(int32(ask.request.ID)-1) {
		s.explainWait(int32(ask.request.ID) - 1)
		s.run.tellReasons(out)
	}
	if f.replies == 0 {
		s.waits.begin(int32(ask.request.ID) - 1)
		s.run.judge(atWait, observation{server: s, number: int32(ask.request.ID) - 1, full: out.DiskFull()})
	}
	if f.hungUp {
		s.receiveCancel(now, ask.request.ID, out)
	}
}

// step feeds the machine, judges what it did and carries it out.
func (s *server) step(now netsim.Clock, input core.Input, outbox *netsim.Outbox[Packet]) {
	r, out := s.run, &s.run.output
	input.Wall = floorDivide(now.Wall, int64(netsim.Millisecond))
	input.Mono = now.Mono.Duration()
	s.misdates = wrong(now)
	input.Durable = s.durable
	input.Full = outbox.DiskFull()
	s.wall = input.Wall
	s.memory = memoryOf(outbox)
	input.Memory = s.memory
	s.looksBefore(&input)
	s.machine.Step(input, out)
	r.latest = max(r.latest, input.Wall, s.machine.Wall())

	o := observation{server: s, position: s.position, full: input.Full}
	s.ledger.before = s.position
	if len(out.Records) > 0 {
		r.scratch = r.scratch[:0]
		if out.Forget {
			r.scratch = appendRecords(r.scratch, []core.Record{{}})
			s.ledger = ledger{before: s.position} // what was before is void, and nobody tells of it any more
		}
		r.scratch = appendRecords(r.scratch, out.Records)
		s.position = core.Position(outbox.Append(r.scratch))
		r.records = readRecords(r.arena.keep(r.scratch), r.records[:0])
		s.ledger.append(s.position, r.records)
		o.position = s.position
	}
	if s.durable >= s.position {
		s.stuck = 0
	} else if s.stuck == 0 {
		s.stuck = now.Mono
	}
	if s.life != s.machine.Life() {
		r.reborn(s)
	}
	s.noteConfiguration(now, outbox)
	s.goesOn()
	if !s.stepped {
		s.stepped = true
		r.restored(s)
		s.have = s.machine.Have().CopyInto(s.have)
		s.noteSynced()
	}
	r.judge(atStep, o)
	for i := range out.Accepted {
		r.minted(s, &out.Accepted[i])
	}
	r.collects(s, out.Collected)
	if have := s.machine.Have(); !s.have.Equal(have) || s.adopted != s.former {
		if r.tells {
			r.noteArrivals(s.index, s.have, have)
		}
		s.copying.note(r.received, s.have, have)
		r.judge(atCover, o)
		s.have = have.CopyInto(s.have)
	}
	if len(out.Sends) > 0 {
		r.judge(atSend, o)
	}
	s.carryOut(now, out, outbox)
	outbox.WakeAt(s.depart(now, netsim.Time(out.WakeAt), outbox))
	s.turnPages(now, outbox)
	s.judgeWaits(input.Full)
	s.proceed(now, outbox)
}

// carryOut does what the machine asks for.
func (s *server) carryOut(now netsim.Clock, out *core.Output, outbox *netsim.Outbox[Packet]) {
	r := s.run
	s.waits.step(now, out)
	for _, line := range slices.Concat(out.Logs, out.Alarms) {
		s.said.add(line, r.world.Now(), s.settings.HeartbeatInterval)
	}
	s.noteNodes(now, out, outbox)
	s.shell.told = s.shell.told[:0]
	for i := range out.Sends {
		s.send(now, &out.Sends[i], outbox)
		r.noteRoute(s, out.Sends[i].Message)
		if r.tells {
			s.explainSend(out.Sends[i].To, out.Sends[i].Message)
		}
	}
	for i := range out.Replies {
		if out.Replies[i].ID >= firstPart {
			s.takePart(now, &out.Replies[i])
			continue
		}
		s.explainAnswer(int32(out.Replies[i].ID)-1, out.Replies[i].Status, out.Replies[i].Reason)
		s.reply(&out.Replies[i], outbox)
	}
	r.tellReasons(outbox)
	if r.scenario.Administration.Clients > 0 {
		if leads := view.LifeID(s.machine.LogStatus().Leader) == s.life; leads != s.leads {
			s.leads = leads
			if leads {
				outbox.Probe(ProbeLeads)
			}
		}
	}
	for _, probe := range out.Probes {
		s.deleted = s.deleted || probe == core.ProbeExcluded
		outbox.Probe(string(probe))
	}
	s.recognize(out, outbox)
	s.noteRestore(outbox)
	s.reuse(out.Records)
}

// reply sends an answer to the client that asked.
func (s *server) reply(response *core.Response, outbox *netsim.Outbox[Packet]) {
	r := s.run
	s.standsFor(response)
	number := int32(response.ID) - 1
	if !r.judge(atReply, observation{server: s, response: response, number: number}) {
		return
	}
	f := &r.fates[number]
	f.replies++
	if w := r.shadow.lookup(response.Dot); w != nil {
		w.told = true
	}
	kept := &answer{response: *response, own: !f.forwarded && !f.proxied, full: outbox.DiskFull(), life: s.life}
	if s.adopted != nil {
		kept.epoch = s.adopted.Epoch
	}
	kept.response.Token = r.arena.keep(response.Token)
	outbox.Send(r.clientNode(r.plan[number].Client), Packet{answer: kept}, netsim.Position(response.After))
}

// noteSynced notes that all of the state of the machine is on the disk.
func (s *server) noteSynced() {
	s.synced, s.syncedUnder = s.machine.Have().CopyInto(s.synced), s.machine.Configuration()
}

// id is the server as the world knows it.
func (s *server) id() netsim.NodeID { return netsim.NodeID(s.index) }

// wiped tells whether the disk was lost since the process last ran.
func (s *server) wiped() bool { return s.durable > 0 && s.run.world.Appended(s.id()) == 0 }

// AppendState implements netsim.Stater.
func (s *server) AppendState(buf []byte) []byte { return s.machine.AppendState(buf) }

func appendRecords(buf []byte, records []core.Record) []byte {
	for i := range records {
		r := &records[i]
		buf = codec.AppendBytes(buf, r.Key)
		buf = codec.AppendBytes(buf, r.Value)
	}
	return buf
}

// readRecords appends the records of one step as appendRecords wrote them. They share its memory.
func readRecords(step []byte, records []core.Record) []core.Record {
	for r := codec.NewReader(step); r.Remaining() > 0; {
		record := core.Record{Key: r.Bytes(), Value: r.Bytes()}
		if r.Err() != nil {
			panic("the disk returned what was never written")
		}
		if len(record.Key) == 0 { // see Output.Forget
			records = records[:0]
			continue
		}
		records = append(records, record)
	}
	return records
}

func sameVector(a, b causal.Vector) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i] != b[i] {
			return false
		}
	}
	return true
}

func floorDivide(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}
