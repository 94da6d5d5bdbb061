package transfer_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/transfer"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const writer causal.ReplicaID = 1

func noneRetired(causal.ReplicaID) bool { return false }

// pair is a source that one replica writes to, and a node that fetches from it.
type pair struct {
	config       transfer.Config
	source, node *store.Store
	writes       []store.Version
	boot         uint64
	receiver     *transfer.Receiver
	now          time.Duration
	isLossy      bool
	isDiskBusy   bool // at a node with a budget
	unsynced     int

	pulls    []*wire.Pull
	parts    []*wire.State
	received int // bytes of the parts that were delivered
}

func newPair(config transfer.Config) *pair {
	config.Queue, config.RetryInterval = 15*time.Millisecond, time.Second
	p := &pair{config: config, source: store.New(), node: store.New(), boot: 1, receiver: transfer.NewReceiver(config, 0)}
	p.source.AddSlots(new(shard.All()))
	p.node.AddSlots(new(shard.All()))
	return p
}

// keyIn returns the key with the given number in slot.
func keyIn(slot shard.Slot, number int) string {
	return shard.SystemKey(slot, fmt.Append(nil, "z", number))
}

func (p *pair) write(key string, size int) {
	dot := causal.Dot{Replica: writer, Seq: uint64(len(p.writes) + 1)}
	context := causal.Pack(causal.Context{Epoch: 1, Clock: hlc.Time(dot.Seq), Vector: causal.Vector{dot}})
	p.writes = append(p.writes, store.Version{Key: key, Dot: dot, Context: context, Value: []byte(strings.Repeat("1", size))})
	p.source.MarkReceived(new(shard.All()), 0, dot)
	p.source.PutIfNewer(&p.writes[len(p.writes)-1], 0)
}

// restartSource gives the source's versions new arrival numbers, in the opposite order.
func (p *pair) restartSource() {
	old := p.source
	p.source, p.boot = store.New(), p.boot+1
	for i := range slices.Backward(p.writes) {
		p.source.PutIfNewer(&p.writes[i], 0)
	}
	p.source.FinishRestore(old.Applied())
}

// advance starts a repair if none is running, and collects the pulls that are due.
func (p *pair) advance() {
	for _, k := range []transfer.Kind{transfer.Repair, transfer.Backlog} {
		if p.receiver.HasFailed(k, p.now, func(int) bool { return false }) {
			p.receiver.Abort(k)
		}
	}
	if p.receiver.IsIdle() && !p.hasCaughtUp() {
		p.receiver.Start(p.now, transfer.Request{Kind: transfer.Repair, Slots: shard.All()})
	}
	in := transfer.Input{Now: p.now, Applied: p.node.Applied(), Links: p, Busy: p.isDiskBusy, HasBudget: p.isDiskBusy}
	in.UnsyncedBytes = p.unsynced
	p.receiver.Pulls(in, func(pull transfer.Pull) {
		if pull.NeedsHave {
			pull.Body.Have = p.node.Applied().MinVector(&pull.Body.Slots)
		}
		p.pulls = append(p.pulls, pull.Body)
	})
}

func (p *pair) IsLossy(int) bool { return p.isLossy }

func (p *pair) hasCaughtUp() bool { return p.node.Applied().CoversAll(p.source.Applied()) }

func (p *pair) respond(pull *wire.Pull) {
	s, cursor := &wire.State{Transfer: pull.Transfer, Asked: pull.Cursor, Boot: p.boot}, pull.Cursor
	if s.First = pull.Boot != p.boot || cursor == 0; s.First {
		s.To, cursor = p.source.Applied().RestrictToSlots(&pull.Slots), 0
	}
	request := store.TransferRequest{Slots: pull.Slots, Have: pull.Have, Gone: noneRetired}
	s.Versions, s.Cursor, s.Last = p.source.NextTransferPart(cursor, &request, max(pull.Bytes, p.config.ChunkBytes))
	p.parts = append(p.parts, s)
}

func (p *pair) deliver(s *wire.State) {
	p.received += store.TransferSize(s.Versions)
	if r := p.receiver.Receive(p.now, 0, s, noneRetired).Range; r != nil {
		p.node.Install(r.Staged, noneRetired, false, 0, nil)
	}
	p.advance()
}

// roundTrip delivers all pulls, and then all parts.
func (p *pair) roundTrip() {
	p.advance()
	for _, pull := range p.pulls {
		p.respond(pull)
	}
	parts := p.parts
	p.pulls, p.parts, p.now = nil, nil, p.now+80*time.Millisecond
	for _, s := range parts {
		p.deliver(s)
	}
}

// catchUp returns the number of round trips after which the node has all writes, or most if it does not.
func (p *pair) catchUp(most int) (trips int) {
	for ; trips < most && !p.hasCaughtUp(); trips++ {
		p.roundTrip()
	}
	return trips
}

// checkVersions returns an error unless the node has exactly the writes that its applied vector covers.
func (p *pair) checkVersions() error {
	want := map[string]causal.Dot{}
	for _, v := range p.writes {
		if p.node.Applied().At(shard.SlotOf(v.Key)).Covers(v.Dot) {
			want[v.Key] = v.Dot
		}
	}
	for _, v := range p.writes {
		var got causal.Dot
		if held, _ := p.node.Lookup(v.Key); held != nil {
			got = held.Dot
		}
		if got != want[v.Key] {
			return fmt.Errorf("%q has the write %v under the vector %v, want %v", v.Key, got, p.node.Applied(), want[v.Key])
		}
	}
	return nil
}

// pick passes a random message to handle, if there is any, and removes it from the list unless it is duplicated.
func pick[T any](t *rapid.T, messages *[]T, handle func(T)) {
	if len(*messages) == 0 {
		return
	}
	at := rapid.IntRange(0, len(*messages)-1).Draw(t, "message")
	message := (*messages)[at]
	if rapid.IntRange(0, 7).Draw(t, "duplicate") != 7 {
		*messages = slices.Delete(*messages, at, at+1)
	}
	handle(message)
}

func TestInstalledRangesMatchTheirVectors(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.IntRange(1, 300)
		p := newPair(transfer.Config{
			ChunkBytes: size.Draw(t, "chunk"), PartBytes: size.Draw(t, "part"), WindowBytes: 4 * size.Draw(t, "window"), Pulls: rapid.IntRange(1, 8).Draw(t, "pulls"),
		})
		write := func(t *rapid.T) {
			p.write(keyIn(rapid.SampledFrom([]shard.Slot{0, 1, 500, 1023}).Draw(t, "slot"), rapid.IntRange(0, 5).Draw(t, "key")), 1)
		}
		for range 12 {
			write(t)
		}
		t.Repeat(map[string]func(*rapid.T){
			"write":      write,
			"round trip": func(*rapid.T) { p.roundTrip() },
			"respond":    func(t *rapid.T) { pick(t, &p.pulls, p.respond) },
			"deliver":    func(t *rapid.T) { pick(t, &p.parts, p.deliver) },
			"lose":       func(t *rapid.T) { pick(t, &p.parts, func(*wire.State) {}) },
			"restart":    func(*rapid.T) { p.restartSource() },
			"wait":       func(*rapid.T) { p.now += time.Second; p.advance() },
			"hurry":      func(*rapid.T) { p.receiver.Hurry(500) },
			"": func(t *rapid.T) {
				if err := errors.Join(p.receiver.Check(), p.checkVersions()); err != nil {
					t.Fatal(err)
				}
			},
		})
		if p.catchUp(1000); !p.hasCaughtUp() {
			t.Fatalf("the node has %v, want %v", p.node.Applied(), p.source.Applied())
		}
		if err := p.checkVersions(); err != nil {
			t.Fatal(err)
		}
	})
}

var smallLimits = transfer.Config{ChunkBytes: 1 << 10, PartBytes: 64 << 10, WindowBytes: 512 << 10, Pulls: 64}

// fill writes count keys, and returns their size in a transfer.
func (p *pair) fill(count, size int, slotOf func(i int) shard.Slot) int {
	for i := range count {
		p.write(keyIn(slotOf(i), i), size)
	}
	return store.TransferSize(p.writes[len(p.writes)-count:])
}

func evenly(i int) shard.Slot { return shard.Slot(i * 37 % shard.Slots) }

func TestLargeSlotsWaitForTheDisk(t *testing.T) {
	p := newPair(smallLimits)
	p.fill(4000, 1000, func(i int) shard.Slot { return shard.Slot(i % 8) })
	p.catchUp(6)
	before := p.received
	p.isDiskBusy = true
	p.catchUp(100)
	if p.received-before > smallLimits.WindowBytes {
		t.Errorf("%d bytes have arrived while the disk was busy, want at most a window", p.received-before)
	}
	p.isDiskBusy = false
	p.catchUp(100)
	if !p.hasCaughtUp() {
		t.Error("the transfer does not continue")
	}
}

func TestWindowGrowsIntoUnusedRoom(t *testing.T) {
	config := smallLimits
	config.WindowBytes /= 4
	config.ExtraBytes = transfer.HeldWindows * config.WindowBytes
	for _, unsynced := range []int{0, config.ExtraBytes} {
		p := newPair(config)
		p.unsynced = unsynced
		p.fill(20_000, 150, evenly)
		most := 0
		for range 30 {
			before := p.received
			p.roundTrip()
			most = max(most, p.received-before)
		}
		hasGrown := most > config.WindowBytes+config.PartBytes
		if hasGrown != (unsynced == 0) {
			t.Errorf("with %d unsynced bytes and room for a window of %d, a round trip has carried %d", unsynced, config.WindowBytes, most)
		}
	}
}

func TestRoundTripsFollowTheWindow(t *testing.T) {
	for _, test := range []struct {
		name        string
		count, size int
		slotOf      func(int) shard.Slot
		most        int // one part of ChunkBytes in each round trip would take 4,000, or 40 for the large values
	}{
		{"small values", 20_000, 150, evenly, 25},
		{"few large values", 40, 100_000, evenly, 25},
		{"slots larger than a part", 20_000, 150, func(i int) shard.Slot { return shard.Slot(i % 16) }, 50},
		{"one slot", 20_000, 150, func(int) shard.Slot { return 512 }, 80},
	} {
		p := newPair(smallLimits)
		size := p.fill(test.count, test.size, test.slotOf)
		if trips := p.catchUp(5000); trips > test.most || p.received != size {
			t.Errorf("%s: received %d bytes in %d round trips, want %d in at most %d", test.name, p.received, trips, size, test.most)
		}
	}
}

func TestInterruptedTransferResumes(t *testing.T) {
	p := newPair(smallLimits)
	size := p.fill(20_000, 150, evenly)
	for p.received < size/2 {
		p.roundTrip()
	}
	p.receiver, p.pulls = transfer.NewReceiver(p.config, 1<<20), nil
	if p.catchUp(100); !p.hasCaughtUp() || p.received > size*11/10 {
		t.Errorf("received %d bytes, want all of the %d and at most a tenth more", p.received, size)
	}
}

func TestStagedSlotsAreBounded(t *testing.T) {
	p := newPair(transfer.Config{ChunkBytes: 1 << 10, PartBytes: 4 << 10, WindowBytes: 32 << 10, Pulls: 64})
	const slots, perSlot = 32, 100
	keySize := p.fill(slots*perSlot, 1000, func(i int) shard.Slot { return shard.Slot(i % slots) }) / (slots * perSlot)
	for range 5000 {
		p.roundTrip()
		if staged, most := p.received-keySize*int(p.node.Len()), 3*p.config.WindowBytes+perSlot*keySize; staged > most {
			t.Fatalf("%d bytes are staged, want at most three windows and one slot (%d)", staged, most)
		}
	}
	if !p.hasCaughtUp() {
		t.Error("the transfer has not ended")
	}
}

func TestProgressSurvivesAnAbort(t *testing.T) {
	p := newPair(smallLimits)
	size := p.fill(5000, 150, evenly)
	for p.received < size/2 {
		p.roundTrip()
	}
	before, rest := p.receiver.Progress(p.now), p.receiver.Pending(transfer.Backlog)
	p.receiver.Reset()
	p.receiver.Start(p.now, transfer.Request{Kind: transfer.Backlog, Slots: rest})
	if before.Left = 0; p.receiver.Progress(p.now) != before || before.SlotsDone == 0 {
		t.Errorf("the progress is %+v, want %+v", p.receiver.Progress(p.now), before)
	}
}

func TestPullOnLossyLinkIsRepeatedAfterTwoRoundTrips(t *testing.T) {
	const roundTrip = 300 * time.Millisecond
	p := newPair(transfer.Config{ChunkBytes: 1 << 10, PartBytes: 1 << 10, WindowBytes: 8 << 10, Pulls: 8})
	p.write(keyIn(0, 1), 10)
	p.advance()
	p.respond(p.pulls[0])
	p.pulls, p.now = nil, roundTrip
	p.deliver(p.parts[0])

	p.isLossy = true
	p.write(keyIn(0, 2), 10)
	for trips, want := range []int{1, 1, 2} {
		if p.advance(); len(p.pulls) != want {
			t.Fatalf("%d pulls after %d round trips, want %d", len(p.pulls), trips, want)
		}
		p.now += roundTrip
	}
}

// While a repair merges the installed ranges, a full transfer pulls no further slots, unless they fit into one window.
func TestFragmentedTransferFinishes(t *testing.T) {
	for window, wantPulls := range map[int]bool{20_000: false, 400_000: true} {
		p := newPair(transfer.Config{ChunkBytes: 1000, PartBytes: 1000, WindowBytes: window, Pulls: 8})
		for slot := range shard.Slot(shard.Slots) {
			p.write(keyIn(slot, 0), 100)
		}
		p.receiver.Start(p.now, transfer.Request{Kind: transfer.Full, Slots: shard.All()})
		p.advance()
		p.respond(p.pulls[0])
		p.receiver.Receive(p.now, 0, p.parts[0], noneRetired)
		p.receiver.Start(p.now, transfer.Request{Kind: transfer.Repair, Source: 1, Slots: shard.All()})

		hasPulled := false
		p.receiver.Pulls(transfer.Input{Now: p.now, Applied: p.node.Applied(), Links: p, Fragmented: true}, func(pull transfer.Pull) {
			hasPulled = hasPulled || pull.Body.Full && pull.Body.Cursor == 0
		})
		if hasPulled != wantPulls {
			t.Errorf("with a window of %d bytes, the full transfer pulls further slots: %t, want %t", window, hasPulled, wantPulls)
		}
	}
}

// A source that omits the flag First and its boot id must not crash the node, or end the transfer.
func TestFurtherPartWithoutFirstIsMalformed(t *testing.T) {
	p := newPair(transfer.Config{ChunkBytes: 1000, PartBytes: 1000, WindowBytes: 20_000, Pulls: 8})
	p.write(keyIn(0, 0), 100)
	p.advance()
	s := &wire.State{Transfer: p.pulls[0].Transfer, Last: true, Versions: p.writes}
	if got := p.receiver.Receive(p.now, 0, s, noneRetired); got != (transfer.Result{Malformed: true}) {
		t.Errorf("got %+v, want a malformed part", got)
	}
	if p.roundTrip(); !p.hasCaughtUp() {
		t.Error("the correct response to the same pull was not installed")
	}
}

// If every pull were repeated before its response, no round trip would be measured, and the window would never grow.
func TestPullsOnLossyLinkAdaptToALongerRoundTrip(t *testing.T) {
	const roundTrip = 400 * time.Millisecond // more than a quarter of the retry interval
	for name, earlier := range map[string]int{"unmeasured": 0, "measured at 80 ms": 1} {
		p := newPair(transfer.Config{ChunkBytes: 1 << 10, PartBytes: 1 << 10, WindowBytes: 8 << 10, Pulls: 8})
		for i := range earlier {
			p.write(keyIn(1, i), 10)
			p.roundTrip()
		}
		p.isLossy = true
		var pulls []int
		for i := range 4 {
			p.write(keyIn(0, i), 10)
			for end := p.now + roundTrip; p.now < end; p.now += roundTrip / 8 {
				p.advance()
			}
			pulls = append(pulls, len(p.pulls))
			p.respond(p.pulls[0])
			part := p.parts[0]
			p.pulls, p.parts = nil, nil
			p.deliver(part)
		}
		if want := []int{2, 1, 1, 1}; !slices.Equal(pulls, want) {
			t.Errorf("%s: the repairs took %v pulls, want %v", name, pulls, want)
		}
	}
}
