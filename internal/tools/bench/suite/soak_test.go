//go:build !js && !wasip1

package suite

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/client"
)

func TestSoakVerdict(t *testing.T) {
	caller := func(r *soakRecord) soakCaller { return soakCaller{ctx: t.Context(), record: r} }
	increment := func(r *soakRecord, counter *soakCounter, results ...int64) {
		for _, result := range results {
			counter.increment(caller(r), "Add", "added-0", func(context.Context) (int64, error) { return result, nil })
		}
	}
	total := func(value int64) func(*soakRecord) {
		return func(r *soakRecord) {
			var counters soakCounters
			increment(r, &counters.added[0], 1, 2)
			counters.checkTotals(r, func(key string) int64 { return map[string]int64{"added-0": value}[key] })
		}
	}
	private := func(found string, expiresIn time.Duration) func(*soakRecord) {
		return func(r *soakRecord) {
			now := time.Now()
			k := privateKeyState{value: "new", earliest: now.Add(expiresIn), last: now.Add(expiresIn)}
			k.check(r, soakCall{from: now, to: now}, found)
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	handOver := func(held context.Context, token int64) func(*soakRecord) {
		return func(r *soakRecord) { (&soakLease{held: held, token: 5}).checkNewHolder(t.Context(), r, token) }
	}
	for name, test := range map[string]struct {
		run  func(*soakRecord)
		want string // part of the error, or "" for success
	}{
		"failed call": {func(r *soakRecord) {
			_ = r.during("deaf node", "deaf node: node 3", func() error {
				return caller(r).call("Put", "k", func(context.Context) error { return client.Unknown }).err
			})
		}, "(deaf node: node 3) and contacted"},
		"stale read": {func(r *soakRecord) {
			r.addToHistory(0, checker.Read, "", soakCall{key: "k", from: time.Now(), to: time.Now()})
		}, "causal convergence"},
		"own write":        {private("new", time.Second), ""},
		"own write lost":   {private("", time.Second), "found nothing"},
		"older own write":  {private("old", time.Second), "had written"},
		"late expiry":      {private("new", -time.Second), "after it expired"},
		"exact total":      {total(2), ""},
		"lost increment":   {total(1), "is 1 after 2"},
		"double increment": {total(3), "is 3 after 2"},
		"repeated result":  {func(r *soakRecord) { increment(r, new(soakCounter), 1, 1) }, "had seen 1"},
		"whole transfer":   {func(r *soakRecord) { checkAccountSum(r, []int64{90, 110}) }, ""},
		"half a transfer":  {func(r *soakRecord) { checkAccountSum(r, []int64{90, 100}) }, "the sum 190"},
		"overdraft":        {func(r *soakRecord) { checkAccountSum(r, []int64{-10, 210}) }, "negative"},
		"wrong final balance": {func(r *soakRecord) {
			new(soakAccounts).checkBalances(r, func(string) int64 { return soakOpeningBalance })
		}, "transfers leave 0"},
		"lease handed over":  {handOver(ended, 6), ""},
		"two holders":        {handOver(t.Context(), 6), "two holders"},
		"same fencing token": {handOver(ended, 5), "from 5 to 5"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newSoakRecord(io.Discard)
			r.addToHistory(0, checker.Write, "a", soakCall{key: "k", from: r.begin, to: r.begin})
			test.run(r)
			expect(t, r.reportVerdict(nil), test.want)
		})
	}
}

func TestSoakWatchNoticesLostEvents(t *testing.T) {
	step := func(all bool, numbers ...int) client.Step {
		s := client.Step{All: all}
		for _, n := range numbers {
			s.Changes = append(s.Changes, client.Change{Entry: client.Entry{Key: feedKey(0, n), Value: json.RawMessage(fmt.Sprint(n))}})
		}
		return s
	}
	for name, test := range map[string]struct {
		next client.Step
		ok   bool
	}{
		"complete":        {step(false, 3, 4), true},
		"starts over":     {step(true, 1, 2, 3, 4), true},
		"lost event":      {step(false, 4), false},
		"lost last event": {step(false, 3), false},
		"goes back":       {step(true, 1), false},
	} {
		var w soakWatch
		if err := errors.Join(w.apply(step(true, 1, 2)), w.apply(test.next), w.checkCaughtUp(&[soakRegions]soakFeed{{published: 4}})); (err == nil) != test.ok {
			t.Errorf("%s: got error %v", name, err)
		}
	}
}

func TestSoakNoticesDifferentReplicas(t *testing.T) {
	c, record := &cluster{ctx: t.Context()}, newSoakRecord(io.Discard)
	for value := range 2 {
		_, address := serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"value":%d}`, value) })
		c.Addresses = append(c.Addresses, address)
	}
	readAtAllNodes(c, record, "k")
	expect(t, record.reportVerdict(nil), "is 0 at node 1, but 1 at node 2")
}

func TestClockEditApplies(t *testing.T) {
	if _, err := editClockSource("../../../.."); err != nil {
		t.Error(err)
	}
}
