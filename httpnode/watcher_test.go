package httpnode

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// event is a decoded watch event.
type event struct {
	id      string
	All     bool
	More    bool
	Entries []struct {
		Key     string
		Value   json.RawMessage
		Deleted bool
	}
}

// events reads a stream as a browser does, until the context ends.
func events(ctx context.Context, t testing.TB, url, last string) <-chan event {
	t.Helper()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Accept", "text/event-stream")
	if last != "" {
		request.Header.Set("Last-Event-ID", last)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	if response.StatusCode != http.StatusOK || response.Header.Get("Content-Type") != "text/event-stream" {
		t.Fatalf("%s: %s", response.Status, response.Header)
	}
	told := make(chan event, 1000)
	go func() {
		defer close(told)
		defer response.Body.Close()
		lines := bufio.NewReader(response.Body)
		var e event
		for {
			line, err := lines.ReadString('\n')
			if err != nil {
				return
			}
			switch name, text, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); name {
			case "id":
				e.id = text
			case "data":
				if err := json.Unmarshal([]byte(text), &e); err != nil {
					t.Errorf("%v: %s", err, text)
				}
				told <- e
				e = event{}
			}
		}
	}()
	return told
}

// replicaView is a client's copy of the watched keys.
type replicaView map[string]string

func (c replicaView) take(e event) {
	if e.All {
		clear(c)
	}
	for _, entry := range e.Entries {
		if entry.Deleted {
			delete(c, entry.Key)
		} else {
			c[entry.Key] = string(entry.Value)
		}
	}
}

// follow applies events until the copy equals want.
func (c replicaView) follow(t testing.TB, told <-chan event, want replicaView) (id string) {
	t.Helper()
	for late := time.After(20 * time.Second); ; {
		if id != "" && maps.Equal(c, want) {
			return id
		}
		select {
		case e, ok := <-told:
			if !ok {
				t.Fatalf("the stream ended; the copy is %v, want %v", c, want)
			}
			c.take(e)
			id = e.id
		case <-late:
			t.Fatalf("the copy stays %v, want %v", c, want)
		}
	}
}

func send(t testing.TB, method, url, body string) {
	t.Helper()
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode >= 300 {
		t.Fatalf("%s %s: %s", method, url, response.Status)
	}
}

// A watcher gets the current state, then all later writes, and after reconnecting the writes that it missed.
func TestWatching(t *testing.T) {
	var config Config
	config.Machine.ShardCount = 2
	nodes := serveCluster(t, 4, config).Nodes()
	at := func(i int) string { return "http://" + nodes[i%4].Address() }
	const key = keyPathPrefix + "w/"
	token := "" // orders the writes, which go to different nodes
	write := func(node int, method, name, body string) {
		t.Helper()
		w := do(nodes[node%4].Handler(), method, key+name, body, tokenHeader, token)
		if w.Code >= 300 {
			t.Fatalf("%s %s: %d %s", method, name, w.Code, w.Body)
		}
		token = tokenOf(t, w)
	}
	write(0, "PUT", "a", `{"value":1}`)
	write(1, "PUT", "b", `{"value":2}`)
	send(t, "PUT", at(1)+keyPathPrefix+"other", `{"value":2}`)

	ctx, hangUp := context.WithCancel(t.Context())
	told := events(ctx, t, at(2)+listingPath+"?prefix=w/", "")
	c := replicaView{}
	c.follow(t, told, replicaView{"w/a": "1", "w/b": "2"})
	write(3, "PUT", "a", `{"value":{"n":3}}`)
	write(0, "DELETE", "b", ``)
	write(1, "PUT", "c", `{"value":4,"ttl":600}`)
	c.follow(t, told, replicaView{"w/a": `{"n":3}`, "w/c": "4"})
	write(1, "PUT", "c", `{"value":4,"ttl":1}`)
	id := c.follow(t, told, replicaView{"w/a": `{"n":3}`}) // it expired

	hangUp()
	for i := range 20 {
		write(i, "PUT", fmt.Sprint(i%7), fmt.Sprintf(`{"value":%d}`, i))
	}
	write(2, "DELETE", "a", ``)
	want := replicaView{}
	for i := 13; i < 20; i++ {
		want[fmt.Sprintf("w/%d", i%7)] = fmt.Sprint(i)
	}
	c.follow(t, events(t.Context(), t, at(3)+listingPath+"?prefix=w/", id), want)
	replicaView{}.follow(t, events(t.Context(), t, at(0)+listingPath+"?prefix=w/1&values=false", ""), replicaView{"w/1": ""})
}

// TestWatchIsCausallyComplete checks that a watcher never sees a write without its dependencies, while many clients
// write at all nodes.
func TestWatchIsCausallyComplete(t *testing.T) {
	var config Config
	config.Machine.ShardCount = 2
	nodes := serveCluster(t, 4, config).Nodes()
	at := func() string { return "http://" + nodes[rand.IntN(4)].Address() }
	ctx, hangUp := context.WithCancel(t.Context())
	defer hangUp()
	const threads, posts = 8, 60
	var writing, watching sync.WaitGroup
	for w := range 3 {
		told := events(ctx, t, "http://"+nodes[w].Address()+listingPath+"?prefix=t", "")
		watching.Go(func() {
			c, done := replicaView{}, 0
			for e := range told {
				c.take(e)
				if e.id == "" {
					continue
				}
				done = 0
				for i := range threads { // each number is written to the four keys in order
					last := posts + 1
					for k := range 4 {
						var n int
						if text := c[fmt.Sprintf("t%d/%d", i, k)]; text != "" {
							n, _ = strconv.Atoi(text)
						}
						if n > last {
							t.Errorf("told of %d in t%d/%d, and only of %d in the key before", n, i, k, last)
							return
						}
						last = n
					}
					if last == posts {
						done++
					}
				}
				if done == threads {
					return
				}
			}
			t.Errorf("the stream ended when %d of %d threads were complete", done, threads)
		})
	}
	for i := range threads {
		writing.Go(func() {
			token := ""
			for n := 1; n <= posts; n++ {
				for k := range 4 {
					request, _ := http.NewRequest("PUT", at()+fmt.Sprintf("%st%d/%d", keyPathPrefix, i, k), strings.NewReader(fmt.Sprintf(`{"value":%d}`, n)))
					request.Header.Set(tokenHeader, token)
					response, err := http.DefaultClient.Do(request)
					if err != nil || response.StatusCode >= 300 {
						t.Errorf("%v, %v", response, err)
						return
					}
					token = response.Header.Get(tokenHeader)
					response.Body.Close()
				}
			}
		})
	}
	writing.Wait()
	finished := make(chan struct{})
	go func() { watching.Wait(); close(finished) }()
	select {
	case <-finished:
	case <-time.After(30 * time.Second):
		t.Error("not everything was told")
		hangUp()
		<-finished
	}
}

// interruptedListing is a machine that fails one listing request, as if the keys had moved to another shard.
type interruptedListing struct {
	stateMachine
	remaining int // listing requests up to and including the one that fails
}

func (m *interruptedListing) Step(input core.Input, out *core.Output) {
	m.stateMachine.Step(input, out)
	if q, _ := wire.ReadListing(input.Request.Value); input.Kind == core.InputRequest && q.Prefix != "" { // feeds have a filter
		if m.remaining--; m.remaining == 0 {
			out.Replies[0].Status = wire.StatusMoved
		}
	}
}

// TestInterruptedCatchUp checks that a resumed stream ends if its fetch fails after a part of an event was sent.
func TestInterruptedCatchUp(t *testing.T) {
	withWatchers(t, func(s *watchScene) {
		id := tokenOf(s.t, do(s.node.Handler(), "PUT", keyPathPrefix+"small", `{"value":1}`))
		for i := range 4 {
			s.put("large"+strconv.Itoa(i), sceneValue)
		}
		e := s.node.engine
		e.mu.Lock()
		e.machine = &interruptedListing{stateMachine: e.machine, remaining: 3}
		e.mu.Unlock()
		c := s.watch("large&last-event-id="+id, true)
		time.Sleep(2 * time.Second)
		c.mu.Lock()
		text := c.Body.String()
		c.mu.Unlock()
		if !c.hasEnded() || !strings.HasSuffix(text, `"more":true}`+"\n\n") {
			s.t.Errorf("ended: %t, after %q; want the stream to end within the event", c.hasEnded(), text[max(0, len(text)-100):])
		}
		s.wantKeys(s.watch("large&last-event-id="+id, true), 4)
	})
}

// TestSlowCatchUpWithDeletions checks that a watcher catches up although its first event takes longer than tombstones
// are normally kept, and that the tombstones are collected afterwards.
func TestSlowCatchUpWithDeletions(t *testing.T) {
	withWatchers(t, func(s *watchScene) {
		s.put("large", sceneValue)
		s.delay = 5 * time.Second / (sceneValue / maxWriteBytes)
		c := s.watch("large", true)
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			do(s.node.Handler(), "PUT", keyPathPrefix+"other", `{"value":1}`)
			do(s.node.Handler(), "DELETE", keyPathPrefix+"other", "")
		}
		time.Sleep(30 * time.Second)
		c.mu.Lock()
		starts := strings.Count(c.Body.String(), `"all":true`)
		c.mu.Unlock()
		if starts == 0 || starts > 3 || c.hasEnded() {
			s.t.Errorf("the stream began %d times, want 1 to 3; ended: %t", starts, c.hasEnded())
		}
		if left := s.node.engine.snapshotStats().Tombstones; left > 0 {
			s.t.Errorf("%d tombstones remain after the catch-up", left)
		}
	})
}

// TestSeveralKeys checks that a multi-key read returns the keys that exist.
func TestSeveralKeys(t *testing.T) {
	var config Config
	config.Machine.ShardCount = 2
	nodes := serveCluster(t, 4, config).Nodes()
	h, token := nodes[0].Handler(), ""
	for _, key := range []string{"a", "b", "c", "d%2Fe"} {
		token = do(h, "PUT", keyPathPrefix+key, `{"value":"`+key+`"}`, tokenHeader, token).Header().Get(tokenHeader)
	}
	w := do(h, "GET", listingPath+"?key=c&key=d%2Fe&key=a&key=nothing&key=a", "", tokenHeader, token)
	if want := `{"message":"Keys retrieved successfully","entries":[{"key":"a","value":"a"},{"key":"c","value":"c"},{"key":"d/e","value":"d%2Fe"}],`; w.Code != 200 || !strings.HasPrefix(w.Body.String(), want) {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if w = do(h, "GET", listingPath+"?key=a&prefix=b", ""); w.Code != 400 {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// TestTransactionsAcrossShardsAreSentOnce follows transactions on a healthy cluster with two shards.
func TestTransactionsAcrossShardsAreSentOnce(t *testing.T) {
	var config Config
	config.Machine.ShardCount = 2
	nodes := serveCluster(t, 4, config).Nodes()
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
