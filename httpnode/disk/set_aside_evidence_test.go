package disk

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

func threeOwners(minRelease release.Number) *view.Configuration {
	founders := []view.InitialMember{{Address: "m", Life: 1}, {Address: "n", Life: 2}, {Address: "o", Life: 3}}
	return view.InitialConfiguration(view.BootstrapProposal{ShardCount: 1, Founders: founders, MinRelease: minRelease})
}

func applyEntries(c *view.Configuration, entries ...view.Entry) *view.Configuration {
	for _, e := range entries {
		c, _ = c.Apply(c.Index+1, e)
	}
	return c
}

// settle applies the entries, and completes all transfers and handovers. The members have seq writes of replica id 1.
func settle(t *testing.T, c *view.Configuration, seq uint64, entries ...view.Entry) *view.Configuration {
	t.Helper()
	c = applyEntries(c, entries...)
	for range 10 {
		var have causal.Vector
		if seq > 0 {
			have = have.Raise(causal.Dot{Replica: 1, Seq: seq})
		}
		for _, l := range c.Logs {
			have = have.Raise(causal.Dot{Replica: l.Replica, Seq: 1})
			c = applyEntries(c, view.Seal{Final: causal.Dot{Replica: l.Replica, Seq: 1}, Time: 1})
		}
		for _, m := range c.Members {
			report := view.Report{Life: m.Life, Epoch: c.Epoch, Have: causal.Coverage{{Slots: shard.All(), Vector: have}}}
			for _, a := range c.AssignmentsOf(m.Life) {
				report.Ready = append(report.Ready, a.Replica)
				report.Sealed = append(report.Sealed, causal.Dot{Replica: a.Replica, Seq: have.Get(a.Replica)})
			}
			c = applyEntries(c, report, view.VoterRemoved{Life: m.Life})
		}
	}
	if !c.AllReplicasServing() {
		t.Fatal("the configuration has not settled")
	}
	return c
}

// ownWrite returns a write of replica id 1, whose timestamp is its sequence number. An empty value is a deletion.
func ownWrite(key string, seq uint64, value string) *store.Version {
	dot := causal.Dot{Replica: 1, Seq: seq}
	past := causal.Pack(causal.Context{Clock: hlc.Time(seq), Vector: causal.Vector{dot}})
	return &store.Version{Key: key, Dot: dot, Context: past, Value: []byte(value), Deleted: value == ""}
}

// returnAsSpare returns the log of a node that wrote the keys a, b and c under old, and has no shard under current.
func returnAsSpare(t *testing.T, old, current *view.Configuration, read versionReader) *appender {
	all := shard.All()
	applied := causal.Coverage{{Slots: all, Vector: causal.Vector{{Replica: 1, Seq: 4}}}}
	state := core.Record{Key: []byte("s"), Value: causal.AppendCoverage(shard.AppendSet([]byte{0}, &all), applied)}
	records := append(replica(true), configurationRecord(old), state)
	for _, v := range []*store.Version{ownWrite("a", 2, "1"), ownWrite("b", 3, "1"), ownWrite("c", 4, "")} {
		records = append(records, core.Record{Key: core.VersionRecordKey(v.Key), Value: store.AppendVersion(nil, v)})
	}
	log, _, _ := open(t, vfs.NewMem())
	t.Cleanup(func() { mustClose(t, log) })
	log.ReadClusterWith(read)
	must(t, log.startOver(records))
	incarnation := core.Record{Key: core.IncarnationRecordKey(), Value: codec.AppendFixed64(nil, 9)}
	must(t, log.startOver(append(replica(false), configurationRecord(current), incarnation)))
	log.becomeReady(false)
	return log
}

var removeWhileDown = view.Request{By: 2, Number: 1, Operation: view.Remove{Address: "m", Down: []view.IncarnationID{1}}}

func TestSpareFindsLostWrites(t *testing.T) {
	first := threeOwners(release.V070)
	released := threeOwners(release.V060)
	whole := settle(t, first, 4, removeWhileDown)
	partial := settle(t, first, 2, removeWhileDown)
	leaving := applyEntries(first, view.Request{By: 2, Number: 1, Operation: view.Remove{Address: "m"}})
	wipeM := view.Enter{Address: "m", Life: 9, Instead: 1}
	wipeN := view.Enter{Address: "n", Life: 4, Instead: 2}
	wipeO := view.Enter{Address: "o", Life: 5, Instead: 3}
	type keys = map[string]*store.Version
	for name, test := range map[string]struct {
		old, current *view.Configuration
		cluster      keys
		want         string
	}{
		"replicated and deleted":  {first, whole, nil, ""},
		"handed over and deleted": {leaving, settle(t, leaving, 4), nil, ""},
		"owners replaced in turn": {first, settle(t, settle(t, whole, 0, wipeN), 0, wipeO), nil, ""},
		"owners lost together":    {first, settle(t, whole, 0, wipeN, wipeO), nil, `unknown "a" written "b"`},
		"undetected rollback":     {first, whole, keys{"a": ownWrite("a", 1, "0")}, `written "a" written "b"`},
		"beyond the final":        {first, partial, nil, `written "b"`},
		"older values":            {first, partial, keys{"b": ownWrite("b", 1, "0"), "c": ownWrite("c", 1, "0")}, `written "b" deleted "c"`},
		"superseded":              {first, partial, keys{"b": ownWrite("b", 7, ""), "c": ownWrite("c", 8, "0")}, ""},
		"rolled back and removed": {first, settle(t, first, 5, removeWhileDown), nil, `unknown "a" unknown "b"`},
		"replaced at its address": {first, settle(t, first, 2, wipeM), nil, `unknown "a" written "b"`},
		"removed under 0.6.0":     {released, settle(t, released, 4, removeWhileDown), keys{"a": ownWrite("a", 2, "1")}, `unknown "b"`},
	} {
		t.Run(name, func(t *testing.T) {
			read := func(_ context.Context, key string) (*store.Version, uint64, error) {
				if key == "a" || test.want == "" { // their tombstones are dropped
					return test.cluster[key], test.current.Epoch, nil
				}
				return test.cluster[key], 0, nil
			}
			log := returnAsSpare(t, test.old, test.current, read)
			list, err := log.ListSetAsideKeys(t.Context())
			if got := strings.Join(strings.Fields(string(list)), " "); err != nil || got != test.want {
				t.Errorf("got %s, %v; want %s", got, err, test.want)
			}
			if problem := log.SetAsideProblem(false); (problem == "") != (test.want == "") {
				t.Errorf("the problem is %q", problem)
			}
			_, err = log.DiscardSetAside(false)
			must(t, err)
			wantAside(t, log, "[]")
			if problem := log.SetAsideProblem(true); problem != "" {
				t.Errorf("the problem %q outlasts the copy", problem)
			}
		})
	}
}

func TestComparisonWaitsForCluster(t *testing.T) {
	first := threeOwners(release.V070)
	var failure error
	read := func(context.Context, string) (*store.Version, uint64, error) { return nil, 0, failure }
	log := returnAsSpare(t, first, applyEntries(first, removeWhileDown), read)
	wantWaiting := func(cause string) {
		if removed, err := log.DiscardSetAside(false); err != nil || removed != nil {
			t.Fatalf("%s: %q is discarded, %v", cause, removed, err)
		}
		wantAside(t, log, "[[a b c]]")
		log.aside.retryAt = time.Time{}
	}
	wantWaiting("without the final")

	failure = errors.New("the shard is down")
	log.Append(false, []core.Record{configurationRecord(settle(t, first, 2, removeWhileDown))}, 3)
	must(t, log.wait(3))
	log.becomeReady(false)
	wantWaiting("without an owner")

	failure = nil
	log.becomeReady(false)
	if problem := log.SetAsideProblem(false); !strings.HasSuffix(problem, " 2 keys") {
		t.Errorf("the problem is %q", problem)
	}
}

func TestCopyStaysWhileItsShardIsDown(t *testing.T) {
	leaving := applyEntries(threeOwners(release.V070), view.Request{By: 2, Number: 1, Operation: view.Remove{Address: "m"}})
	read := func(context.Context, string) (*store.Version, uint64, error) {
		return nil, 0, errors.New("the shard is down")
	}
	wantAside(t, returnAsSpare(t, leaving, settle(t, leaving, 4), read), "[[a b c]]")
}
