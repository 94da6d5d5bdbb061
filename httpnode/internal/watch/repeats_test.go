package watch

import (
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// joinScene is a scene whose feed fetches and publishes only on request.
type joinScene struct {
	*scene
	mayFetch, mayPublish chan struct{}
	client               *testClient
}

func withJoinScene(t *testing.T, test func(*joinScene)) {
	withScene(t, func(scene *scene) {
		s := &joinScene{scene: scene, mayFetch: make(chan struct{}), mayPublish: make(chan struct{})}
		defer close(s.mayFetch)
		defer close(s.mayPublish)
		defer s.node.onFeed.Store(nil)
		s.put("other", "0")
		s.watch(Query{Prefix: "w/"}, false)
		s.node.onFeed.Store(new(func(request core.Request, q wire.Listing) core.Response {
			<-s.mayFetch
			q.Since.Wait = false
			request.Value = wire.AppendListing(nil, &q)
			response := s.node.call(s.ctx, request, time.Minute)
			<-s.mayPublish
			return response
		}))
		time.Sleep(2 * pollInterval)
		test(s)
	})
}

// fetch lets the feed publish its previous response, if it has one, and get the next.
func (s *joinScene) fetch() {
	s.publish()
	s.mayFetch <- struct{}{}
	s.settle()
}

func (s *joinScene) publish() {
	select {
	case s.mayPublish <- struct{}{}:
	default:
	}
	s.settle()
}

// play runs the steps of a script, which are separated by commas. "a=1" and "-a" write and delete the key w/a.
func (s *joinScene) play(script string, values bool) {
	q := Query{Prefix: "w/", Values: values}
	for step := range strings.SplitSeq(script, ", ") {
		switch key, value, isPut := strings.Cut(step, "="); {
		case isPut:
			s.put("w/"+key, value)
		case step[0] == '-':
			s.write(core.Request{Op: wire.OpDelete, Key: "w/" + step[1:]})
		case step == "transact":
			changes := []wire.Change{{Key: "w/a", Action: wire.Delete}, {Key: "w/b", Action: wire.Put, Value: []byte("2")}}
			s.write(core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &wire.Write{ID: "t", Changes: changes})})
		case step == "depend": // writes w/a after a command
			changes := []wire.Change{{Key: "other", Action: wire.Put, Value: []byte("1")}}
			s.write(core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &wire.Write{ID: "d", Changes: changes})})
			s.write(core.Request{Op: wire.OpPut, Key: "w/a", Value: []byte("0"), Tokens: s.token})
		case step == "mark":
			q.LastEventID = s.token
		case step == "watch":
			s.client = s.watch(q, false)
		case step == "fetch":
			s.fetch()
		case step == "publish":
			s.publish()
		default:
			s.t.Fatalf("unknown step %q", step)
		}
	}
}

// TestWatcherAheadOfHub checks that a watcher gets each write once and in order, although the hub publishes writes that
// the client already has.
func TestWatcherAheadOfHub(t *testing.T) {
	const synced = "a=1, fetch, publish, mark, "
	for _, test := range []struct {
		name, script string
		values       bool
		want         string
	}{
		{"write in the snapshot", "a=1, watch", true, "a=1"},
		{"deletion before the snapshot", "a=1, fetch, -a, watch", true, ""},
		{"write in the catch-up", synced + "a=2, watch", true, "a=2"},
		{"transaction in the catch-up", synced + "transact, watch", true, "-a b=2"},
		{"overwritten value", synced + "a=2, fetch, a=3, watch", true, "a=3"},
		{"overwritten value after a transaction", synced + "transact, fetch, b=3, watch", true, "-a b=3"},
		{"overwritten value with another cause", "depend, fetch, a=3, watch", true, "a=3"},
		{"writes before the resumption", "a=1, fetch, a=2, mark, watch", true, ""},
		{"transaction before the resumption", "a=1, transact, mark, watch", true, ""},
		{"new write in the same update", "a=1, watch, b=1", true, "a=1, b=1"},
		{"new write after a transaction", synced + "transact, watch, c=1", true, "-a b=2, c=1"},
		{"same value again", synced + "a=2, watch, a=2", true, "a=2, a=2"},
		{"without values", synced + "transact, watch, c=1", false, "-a b=, c="},
	} {
		t.Run(test.name, func(t *testing.T) {
			withJoinScene(t, func(s *joinScene) {
				s.play(test.script+", fetch, publish, fetch, publish, z=1, -z, fetch, publish", test.values)
				if got, want := s.client.received(test.values), strings.TrimPrefix(test.want+", -z", ", "); got != want {
					s.t.Errorf("after %s:\ngot  %s\nwant %s", test.script, got, want)
				}
			})
		})
	}
}

// TestWriteOfOpenTransaction checks that a transaction's write is sent once, although every fetch returns it until its
// intent is resolved, and that every other change of the key is sent.
func TestWriteOfOpenTransaction(t *testing.T) {
	filter := repeatFilter{}
	client := testClient{ctx: t.Context()}
	for i, step := range []struct {
		entry wire.Entry
		open  bool
	}{
		{wire.Entry{Value: []byte("1"), Clock: 5}, true},
		{wire.Entry{Value: []byte("1"), Clock: 5}, true},
		{wire.Entry{Value: []byte("3"), Clock: 5}, true}, // merged with an earlier addition
		{wire.Entry{Value: []byte("3"), Clock: 5}, false},
		{wire.Entry{Value: []byte("3"), Clock: 6}, true},
		{wire.Entry{Deleted: true, Clock: 6}, true}, // expired
		{wire.Entry{Deleted: true, Clock: 6}, false},
	} {
		step.entry.Key, step.entry.Dot = []byte("w/a"), causal.Dot{Replica: 1, Seq: uint64(i + 1)}
		client.Send(Event{Entries: filter.apply([]wire.Entry{step.entry}, func(wire.Entry) bool { return step.open })})
	}
	if got, want := client.received(true), "a=1, a=3, a=3, -a"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
