package httpnode

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// joinScene is a watchScene whose broadcaster fetches and publishes only on request.
type joinScene struct {
	*watchScene
	fetcher *watchBroadcaster // fetches in place of the node's broadcaster
	fetched []*watchUpdate    // not published yet
	token   string            // of the last write
	client  *watchClient
}

func withJoinScene(t *testing.T, test func(*joinScene)) {
	withWatchers(t, func(scene *watchScene) {
		s := &joinScene{watchScene: scene, fetcher: newWatchBroadcaster(scene.node.engine, 0)}
		s.write("PUT", keyPathPrefix+"other", `{"value":0}`)
		s.fetcher.tryMarkRunning(watchUpdate{})
		s.fetch()
		_, from, _ := s.fetcher.streamPosition()
		s.node.broadcaster.tryMarkRunning(from)
		s.fetched = nil
		test(s)
	})
}

func (s *joinScene) write(method, path, body string, header ...string) {
	s.t.Helper()
	w := do(s.node.Handler(), method, path, body, header...)
	if w.Code >= 300 {
		s.t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
	}
	s.token = tokenOf(s.t, w)
}

func (s *joinScene) fetch() {
	s.t.Helper()
	before := len(s.fetcher.updates)
	if outcome := s.fetcher.fetchAndPublish(s.ctx); outcome != fetchDone {
		s.t.Fatalf("the fetch ended with %d", outcome)
	}
	_, update, _ := s.fetcher.streamPosition()
	if len(s.fetcher.updates) > before {
		update = *s.fetcher.updates[before]
	}
	s.fetched = append(s.fetched, &update)
}

func (s *joinScene) publish() {
	for _, update := range s.fetched {
		s.node.broadcaster.publish(update)
		s.settle()
	}
	s.fetched = nil
}

// play runs the steps of a script, which are separated by commas. "a=1" and "-a" write and delete the key w/a.
func (s *joinScene) play(script, query string) {
	for step := range strings.SplitSeq(script, ", ") {
		switch key, value, isPut := strings.Cut(step, "="); {
		case isPut:
			s.write("PUT", keyPathPrefix+"w/"+key, `{"value":`+value+`}`)
		case step[0] == '-':
			s.write("DELETE", keyPathPrefix+"w/"+step[1:], "")
		case step == "transact":
			s.write("POST", listingPath, `{"changes":[{"key":"w/a","delete":true},{"key":"w/b","value":2}]}`, "Idempotency-Key", "t")
		case step == "mark":
			query += "&last-event-id=" + s.token
		case step == "watch":
			s.client = s.watch("w/"+query, true)
		case step == "fetch":
			s.fetch()
		case step == "publish":
			s.publish()
		default:
			s.t.Fatalf("unknown step %q", step)
		}
	}
}

// received returns the client's events in the notation of play. It omits events without entries.
func (s *joinScene) received() string {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	var all []string
	for line := range strings.Lines(s.client.Body.String()) {
		data, ok := strings.CutPrefix(line, "data: ")
		if !ok {
			continue
		}
		var e event
		if err := json.Unmarshal([]byte(data), &e); err != nil {
			s.t.Fatal(err)
		}
		var entries []string
		for _, entry := range e.Entries {
			if key := strings.TrimPrefix(entry.Key, "w/"); entry.Deleted {
				entries = append(entries, "-"+key)
			} else {
				entries = append(entries, key+"="+string(entry.Value))
			}
		}
		if slices.Sort(entries); len(entries) > 0 {
			all = append(all, strings.Join(entries, " "))
		}
	}
	return strings.Join(all, ", ")
}

// TestWatcherAheadOfBroadcaster checks that a watcher gets each write once and in order, although the broadcaster
// publishes writes that the client already has.
func TestWatcherAheadOfBroadcaster(t *testing.T) {
	const synced = "a=1, fetch, publish, mark, "
	for _, test := range []struct{ name, script, query, want string }{
		{"write in the snapshot", "a=1, watch", "", "a=1"},
		{"deletion before the snapshot", "a=1, fetch, -a, watch", "", ""},
		{"write in the catch-up", synced + "a=2, watch", "", "a=2"},
		{"transaction in the catch-up", synced + "transact, watch", "", "-a b=2"},
		{"overwritten value", synced + "a=2, fetch, a=3, watch", "", "a=3"},
		{"overwritten value after a transaction", synced + "transact, fetch, b=3, watch", "", "-a b=3"},
		{"writes before the resumption", "a=1, fetch, a=2, mark, watch", "", ""},
		{"transaction before the resumption", "a=1, transact, mark, watch", "", ""},
		{"new write in the same update", "a=1, watch, b=1", "", "a=1, b=1"},
		{"new write after a transaction", synced + "transact, watch, c=1", "", "-a b=2, c=1"},
		{"same value again", synced + "a=2, watch, a=2", "", "a=2, a=2"},
		{"without values", synced + "transact, watch, c=1", "&values=false", "-a b=, c="},
	} {
		t.Run(test.name, func(t *testing.T) {
			withJoinScene(t, func(s *joinScene) {
				s.play(test.script+", fetch, publish, fetch, publish, z=1, -z, fetch, publish", test.query)
				if got, want := s.received(), strings.TrimPrefix(test.want+", -z", ", "); got != want {
					s.t.Errorf("after %s:\ngot  %s\nwant %s", test.script, got, want)
				}
			})
		})
	}
}

// TestWriteOfOpenTransaction checks that a transaction's write is sent once, although every fetch returns it until its
// intent is resolved, and that every other change of the key is sent.
func TestWriteOfOpenTransaction(t *testing.T) {
	withJoinScene(t, func(s *joinScene) {
		s.play("watch", "")
		_, now, _ := s.fetcher.streamPosition()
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
			update := now
			if update.entries = []wire.Entry{step.entry}; step.open {
				update.known.Open = []string{"w/a"}
			}
			s.fetched = append(s.fetched, &update)
		}
		s.publish()
		if got, want := s.received(), "a=1, a=3, a=3, -a"; got != want {
			s.t.Errorf("got %s, want %s", got, want)
		}
	})
}

// TestTransactionsAcrossShardsAreSentOnce follows transactions on a healthy cluster with two shards.
func TestTransactionsAcrossShardsAreSentOnce(t *testing.T) {
	var config Config
	config.Machine.ShardCount = 2
	nodes := newCluster(t, 4, config)
	run(t, nodes...)
	const transactions, keys = 30, 6
	told, seen := events(t.Context(), t, "http://"+nodes[0].Address()+listingPath+"?prefix=w/", ""), replicaView{}
	for i := range transactions {
		var changes []string
		for k := range keys {
			changes = append(changes, fmt.Sprintf(`{"key":"w/%d/%d","value":1}`, i, k))
		}
		body := `{"changes":[` + strings.Join(changes, ",") + `]}`
		if w := do(nodes[i%4].Handler(), "POST", listingPath, body, "Idempotency-Key", fmt.Sprint(i)); w.Code >= 300 {
			t.Fatalf("%d %s", w.Code, w.Body)
		}
	}
	for len(seen) < transactions*keys {
		e, ok := <-told
		if !ok {
			t.Fatalf("the stream ended after %d keys", len(seen))
		}
		for _, entry := range e.Entries {
			if seen[entry.Key] != "" {
				t.Fatalf("%s was sent twice", entry.Key)
			}
		}
		seen.take(e)
	}
}
