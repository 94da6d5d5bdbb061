package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/internal/loader"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// coldValues connects the loader to the disk and the siblings, and ejects values. It implements loader.Host.
type coldValues struct {
	state    *replicaState
	counters *requestNumberAllocator
	ejecting bool // the last step has left values to eject
}

// newLoader returns the loader of a new incarnation. old is the previous loader, or nil.
func (cv *coldValues) newLoader(c *Config, s *store.Store, old *loader.Loader) *loader.Loader {
	config := loader.Config{
		Bytes:    c.Limits.LoadBytes,
		Batch:    c.Limits.LoadBatch,
		Patience: c.HeartbeatInterval,
		Timeout:  2 * c.SuspectAfter,
		PerByte:  c.Limits.ResendPerByte,
		Retry:    c.ForwardTimeout,
	}
	l := loader.New(config, s, cv, old)
	if c.hasStoreBudget() {
		l.Activate()
	}
	return l
}

// budget returns the store's budget for a step. The slots that state transfers have staged, and those that are being
// dropped, may take up to half of the configured one.
func (cv *coldValues) budget(input *Input, staged int) int {
	rs := cv.state
	if input.ValueBytes > 0 {
		return rs.store.BudgetForValues(input.ValueBytes)
	}
	budget := rs.config.StoreBytes
	if input.StoreBytes > 0 {
		budget = min(budget, input.StoreBytes)
	}
	return budget - min(budget/2, staged+rs.dropped.Bytes())
}

// eject ejects the values above the budget, at the end of a step.
func (cv *coldValues) eject(input *Input, staged int) {
	rs := cv.state
	cv.ejecting = rs.store.Eject(cv.budget(input, staged), uint64(rs.durable), rs.values.IsPinned)
}

func (cv *coldValues) timer() timer {
	if cv.ejecting {
		return timer(cv.state.mono)
	}
	return timer(cv.state.values.NextWakeTime())
}

// restore restores a version record in the cold form or the lost form, whose value r reads.
func (cv *coldValues) restore(record *Record, r *codec.Reader) {
	rs := cv.state
	rs.store.RestoreCold(r, readColdHeader(r), uint64(rs.position))
	rs.values.Activate()
	if record.IsLost() {
		rs.values.MarkLost(string(record.Key[1:]))
	}
}

func (cv *coldValues) Now() time.Duration { return cv.state.mono }

func (cv *coldValues) ReadValues(id uint64, keys []string) {
	records := make([]Record, len(keys))
	for i, key := range keys {
		records[i].Key = VersionRecordKey(key)
	}
	cv.state.out.Loads = append(cv.state.out.Loads, Load{ID: id, Records: records})
}

func (cv *coldValues) ReadRecords(id uint64, keys [][]byte) {
	records := make([]Record, len(keys))
	for i, key := range keys {
		records[i].Key = key
	}
	cv.state.out.Loads = append(cv.state.out.Loads, Load{ID: id, Records: records})
}

// receiveLoad handles InputLoaded.
func (cv *coldValues) receiveLoad(load *Load) {
	if load.ID == 0 {
		cv.receiveRepairReport(load.Records)
		return
	}
	values := make([][]byte, len(load.Records))
	for i, record := range load.Records {
		values[i] = record.loadedValue()
	}
	cv.state.values.ReceiveRead(load.ID, values)
}

func (cv *coldValues) receiveRepairReport(lost []Record) {
	for _, record := range lost {
		if record.hasVersionKey() {
			cv.state.values.MarkLost(string(record.Key[1:]))
		}
	}
	cv.state.values.HastenRepairs()
}

func (r Record) hasVersionKey() bool { return len(r.Key) > 0 && r.Key[0] == recordVersion }

// loadedValue returns the client's value in a version record, or the whole value of another record. It returns nil if
// the record is lost or malformed.
func (r Record) loadedValue() []byte {
	if r.IsCold() {
		return nil
	}
	if !r.hasVersionKey() {
		return r.Value
	}
	reader := codec.NewReader(r.Value)
	v := store.BorrowVersion(&reader)
	if reader.Close() != nil {
		return nil
	}
	return v.Value
}

func (cv *coldValues) Rewrite(key string) bool {
	rs := cv.state
	if rs.readOnly || rs.stage != stageMember {
		return false
	}
	v, _ := rs.store.Lookup(key)
	rs.persistVersion(v)
	rs.store.Overwrite(v, uint64(rs.markDirty())) // the new position keeps it resident until the record is durable
	return true
}

func (cv *coldValues) ReportUnreadable(key string) {
	cv.state.warn("the value of key %q is unreadable, and no other replica has supplied it", key)
}

func (cv *coldValues) Siblings(key string) []view.IncarnationID {
	rs := cv.state
	if rs.stage != stageMember {
		return nil
	}
	slot := shard.SlotOf(key)
	var members []int
	for i := range rs.sources {
		s := &rs.sources[i]
		if s.slots.Has(slot) && rs.isPeerAvailable(s.member) {
			members = append(members, s.member)
		}
	}
	slices.SortStableFunc(members, func(a, b int) int { return cmp.Compare(rs.costOfUsing(a), rs.costOfUsing(b)) })
	siblings := make([]view.IncarnationID, len(members))
	for i, member := range members {
		siblings[i] = rs.incarnationOf(member)
	}
	return siblings
}

func (cv *coldValues) Fetch(sibling view.IncarnationID, key string) uint64 {
	rs := cv.state
	counter := cv.counters.allocateUnreserved()
	rs.sendToMember(rs.configuration.MemberOf(sibling), 0, &wire.Forward{Counter: counter, Final: true, Op: wire.OpGet, Key: key})
	return counter
}

// isFetch reports whether f is from Fetch: a plain read for which there is no request.
func isFetch(f *wire.Forward) bool {
	return f.Request == 0 && f.Counter&unreservedFlag != 0 && f.Final && f.Op == wire.OpGet && !f.If.Asked
}

// respondToFetch sends a sibling the local value of a key, whatever its age, locks or expiry: the sibling accepts only
// the one that it knows. earlier is the wait that has ended, or nil.
func (cv *coldValues) respondToFetch(sibling view.IncarnationID, f *wire.Forward, earlier *loader.Wait) {
	rs := cv.state
	defer rs.values.Release(earlier)
	if rs.configuration == nil || rs.configuration.MemberOf(sibling) < 0 {
		return
	}
	v, position := rs.store.Lookup(f.Key)
	reply := &wire.Reply{Counter: f.Counter, Status: wire.StatusUncovered}
	switch {
	case v == nil || v.Deleted:
	case !v.IsCold():
		reply.Status = wire.StatusFound
		reply.Value = v.Value
		reply.Context = v.Context
		reply.Dot = v.Dot
		reply.Clock = v.Clock()
	case earlier != nil:
		reply.Status = wire.StatusRefused
	default:
		var wait *loader.Wait
		rs.values.Need(v)
		wait = rs.values.Await(nil, loader.Sibling, func() { cv.respondToFetch(sibling, f, wait) })
		return
	}
	rs.sendToMember(rs.configuration.MemberOf(sibling), Position(position), reply)
}

// receiveFetched reports whether reply belongs to a fetch, and handles it if so.
func (cv *coldValues) receiveFetched(reply *wire.Reply) bool {
	return cv.state.values.ReceiveFetch(reply.Counter, reply.Value, reply.Status == wire.StatusRefused)
}

// unreadableResult returns the result of a call that has had no effect, because no source has delivered the value of key.
// All releases pass its status and reason on to the client, also for a write.
func (e *nodeEnv) unreadableResult(key string) callResult {
	const format = "Cannot read the value of key %q: the disk of %s is damaged or hangs, and no other replica has supplied it. " +
		"Try again later, or overwrite the key"
	return callResult{status: wire.StatusForming, reason: fmt.Sprintf(format, key, e.config.Address), unreadable: true}
}
