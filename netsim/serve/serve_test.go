package serve_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/serve"
)

// note is the message of the machine in these tests. Do selects the receiver's action.
type note struct {
	Do, Text string
	Number   int
	Client   netsim.NodeID
}

// notebook is a machine that uses each part of the outbox.
type notebook struct {
	boot     netsim.Boot[note]
	started  netsim.Time
	durable  netsim.Position
	sleeper  note
	stubborn bool // it never exits
}

func newNotebook(boot netsim.Boot[note]) *notebook {
	return &notebook{boot: boot, durable: boot.Position}
}

func (b *notebook) Start(now netsim.Clock, _ *netsim.Outbox[note]) { b.started = now.Mono }

func (b *notebook) Receive(now netsim.Clock, from netsim.NodeID, m note, out *netsim.Outbox[note]) {
	reply := func(after netsim.Position, format string, args ...any) {
		out.Send(m.Client, note{Number: m.Number, Text: fmt.Sprintf(format, args...)}, after)
	}
	switch m.Do {
	case "append": // a message to itself waits for the record, and so sees whether that is durable
		m.Do = "report sync"
		out.Send(b.boot.ID, m, out.Append([]byte(m.Text)))
	case "report sync":
		reply(0, "durable up to %d", b.durable)
	case "forget":
		out.ForgetRecords(b.durable - 1)
		reply(out.Append([]byte("forgot")), "forgot")
	case "describe":
		reply(0, "boot %d, ended %t, %q up to %d", b.boot.Count, b.boot.Ended, b.boot.Records, b.boot.Position)
	case "clock":
		reply(out.Append(nil), "%020d %020d", b.started, now.Mono)
	case "pass":
		m.Do = "introduce"
		out.Send(2, m, 0)
	case "introduce":
		out.Send(m.Client, note{Number: m.Number - 1, Text: "a late response"}, 0)
		reply(0, "%s got %s from %s", b.boot.Names[b.boot.ID], m.Text, b.boot.Names[from])
	case "mislead":
		out.Send(m.Client, note{Number: m.Number - 1}, 0)
	case "sleep":
		b.sleeper = m
		out.WakeAt(now.Mono + 1000*netsim.Second)
		out.WakeAt(now.Mono + 30*netsim.Millisecond)
	case "faults":
		out.Probe("p")
		out.ReportActivity("a")
		out.Log("l")
		out.DiskFull()
		_, until := out.PassPreemptionPoints(1)
		reply(0, "%t", out.Buggify("b") || out.MemoryShort() || out.DiskFails(netsim.FailSync) || out.BreaksConnection() || out.TracingEnabled() || until != 0)
	case "flood":
		out.Send(m.Client, note{Number: m.Number, Text: strings.Repeat("x", 2000)}, 0)
		for range 20_000 {
			out.Send(1, note{Text: m.Text}, 0)
		}
		reply(0, "flooded")
	case "refuse to exit":
		b.stubborn = true
		reply(0, "refusing")
	}
}

func (b *notebook) Wake(_ netsim.Clock, out *netsim.Outbox[note]) {
	out.Send(b.sleeper.Client, note{Number: b.sleeper.Number, Text: "awake"}, 0)
}

func (b *notebook) Synced(_ netsim.Clock, upTo netsim.Position, _ *netsim.Outbox[note]) {
	b.durable = upTo
}

func (b *notebook) Stop(_ netsim.Clock, out *netsim.Outbox[note]) {
	if !b.stubborn {
		out.Append([]byte("bye"))
		out.Exit()
	}
}

func numberNote(m note, client netsim.NodeID, earlier int) (note, error) {
	if m.Do == "" {
		return m, errors.New("what to do is missing")
	}
	m.Client, m.Number = client, earlier+1
	return m, nil
}

func answersNote(request, m note) bool { return m.Number == request.Number }

// newConfigs returns the configurations of a cluster on free ports.
func newConfigs(t *testing.T, count int) []serve.Config[note] {
	t.Helper()
	configs, peers := make([]serve.Config[note], count), make([]string, count)
	for i := range configs {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { listener.Close() })
		peers[i] = listener.Addr().String()
		configs[i] = serve.Config[note]{
			Peers: peers, ID: netsim.NodeID(i), Dir: t.TempDir(), Listener: listener, Request: numberNote, Answers: answersNote,
			Timeout: time.Minute, MaxMessageBytes: 1000, Logger: slog.New(slog.DiscardHandler),
		}
	}
	return configs
}

func start(t *testing.T, config serve.Config[note]) *serve.Node[note] {
	t.Helper()
	n, err := serve.Start(config, newNotebook)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Shutdown(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return n
}

// restart shuts n down, and starts it again. No peer can reach it afterwards.
func restart(t *testing.T, n *serve.Node[note], config serve.Config[note]) *serve.Node[note] {
	t.Helper()
	if err := n.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	config.Listener = newConfigs(t, 1)[0].Listener
	return start(t, config)
}

func wantCall(t *testing.T, n *serve.Node[note], do, text, want string) {
	t.Helper()
	if got, err := n.Call(t.Context(), note{Do: do, Text: text}); err != nil || got.Text != want {
		t.Errorf("%s %s: got %q, %v; want %q", do, text, got.Text, err, want)
	}
}

func TestLogSurvivesRestarts(t *testing.T) {
	config := newConfigs(t, 1)[0]
	n := start(t, config)
	wantCall(t, n, "describe", "", "boot 0, ended false, [] up to 0")
	wantCall(t, n, "append", "a", "durable up to 1")
	wantCall(t, n, "append", "", "durable up to 2")
	n = restart(t, n, config)
	wantCall(t, n, "describe", "", `boot 1, ended true, ["a" "" "bye"] up to 3`)
	wantCall(t, n, "forget", "", "forgot")
	n = restart(t, n, config)
	wantCall(t, n, "describe", "", `boot 2, ended true, ["bye" "forgot" "bye"] up to 5`)
}

func TestMonotonicClockContinuesAfterRestart(t *testing.T) {
	config := newConfigs(t, 1)[0]
	n := start(t, config)
	wantCall(t, n, "sleep", "", "awake")
	before, err1 := n.Call(t.Context(), note{Do: "clock"})
	after, err2 := restart(t, n, config).Call(t.Context(), note{Do: "clock"})
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	if last, first := strings.Fields(before.Text)[1], strings.Fields(after.Text)[0]; first <= last || last < fmt.Sprintf("%020d", 30*netsim.Millisecond) {
		t.Errorf("Mono was %s after a timer of 30 ms, and %s at the next start", last, first)
	}
}

func TestAnyNodeRespondsToClient(t *testing.T) {
	var nodes []*serve.Node[note]
	for _, config := range newConfigs(t, 3) {
		nodes = append(nodes, start(t, config))
	}
	var clients sync.WaitGroup
	for i := range 60 {
		clients.Go(func() {
			for j := range 10 {
				text := fmt.Sprint(i, ".", j)
				wantCall(t, nodes[i%3], "pass", text, fmt.Sprintf("n3 got %s from n%d", text, i%3+1))
			}
		})
	}
	clients.Wait()
	wantCall(t, nodes[0], "faults", "", "false")
}

// keptListener keeps its port when it is closed, so that no other test can take it before a restart.
type keptListener struct{ *net.TCPListener }

func (l keptListener) Close() error { return l.SetDeadline(time.Now()) }

func TestRestartedPeerGetsTheNextMessage(t *testing.T) {
	configs := newConfigs(t, 3)
	listener := keptListener{configs[2].Listener.(*net.TCPListener)}
	configs[2].Listener = listener
	first, third := start(t, configs[0]), start(t, configs[2])
	wantCall(t, first, "pass", "a", "n3 got a from n1")
	if err := third.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := listener.SetDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	wantCall(t, start(t, configs[2]), "sleep", "", "awake")
	wantCall(t, first, "pass", "b", "n3 got b from n1")
}

// A peer that reads nothing, and a message that is too large, must not block the machine.
func TestUndeliverableMessagesAreDropped(t *testing.T) {
	wantCall(t, start(t, newConfigs(t, 2)[0]), "flood", strings.Repeat("x", 900), "flooded")
}

func TestStrangersAreDisconnected(t *testing.T) {
	config := newConfigs(t, 1)[0]
	n := start(t, config)
	conn, err := net.Dial("tcp", config.Peers[0])
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	if err := conn.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	var timeout net.Error
	if data, err := io.ReadAll(conn); len(data) > 0 || errors.As(err, &timeout) && timeout.Timeout() {
		t.Errorf("the node sent %q, and the connection ended with %v", data, err)
	}
	wantCall(t, n, "sleep", "", "awake")
}

func TestShutdownEndsStubbornMachine(t *testing.T) {
	config := newConfigs(t, 1)[0]
	n := start(t, config)
	wantCall(t, n, "refuse to exit", "", "refusing")
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := n.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Shutdown returned %v", err)
	}
	<-n.Done()
	if _, err := n.Call(t.Context(), note{Do: "describe"}); !errors.Is(err, serve.ErrUnavailable) {
		t.Errorf("a call at a stopped node returned %v", err)
	}
	wantCall(t, restart(t, n, config), "describe", "", "boot 1, ended false, [] up to 0")
}

func TestHandler(t *testing.T) {
	config := newConfigs(t, 1)[0]
	var giveUp context.CancelFunc
	config.Answers = func(request, m note) bool {
		if request.Do == "mislead" { // the machine has seen the request, and will not respond to it
			giveUp()
		}
		return answersNote(request, m)
	}
	handler := start(t, config).Handler()
	for _, c := range []struct {
		method, body, site string
		status             int
		want               string
	}{
		{"POST", `{"do":"sleep"}`, "", http.StatusOK, `"Text":"awake"`},
		{"POST", `{"do":"mislead"}`, "", http.StatusGatewayTimeout, "may have taken effect"},
		{"POST", `{}`, "", http.StatusBadRequest, "what to do is missing"},
		{"POST", `{"doo":"sleep"}`, "", http.StatusBadRequest, "unknown field"},
		{"POST", `{"do":"sleep"} {}`, "", http.StatusBadRequest, "more text follows"},
		{"POST", "{\"do\":\"\xff\"}", "", http.StatusBadRequest, "not valid UTF-8"},
		{"POST", "", "", http.StatusBadRequest, "not one JSON message"},
		{"POST", `{"do":"` + strings.Repeat("x", 1000) + `"}`, "", http.StatusRequestEntityTooLarge, "1000 bytes"},
		{"POST", `{"do":"sleep"}`, "cross-site", http.StatusForbidden, "cross-origin"},
		{"GET", "", "", http.StatusMethodNotAllowed, "POST"},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		giveUp = cancel
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, c.method, "/", bytes.NewBufferString(c.body))
		r.Header.Set("Sec-Fetch-Site", c.site)
		handler.ServeHTTP(w, r)
		cancel()
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s %.40s: got %d %s, want %d with %q", c.method, c.body, w.Code, w.Body, c.status, c.want)
		}
	}
}

func TestStartRejectsMistakes(t *testing.T) {
	used := newConfigs(t, 2)[1]
	if err := start(t, used).Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	running := newConfigs(t, 1)[0]
	start(t, running)
	for want, change := range map[string]func(*serve.Config[note]){
		"set Config.Nodes":         func(c *serve.Config[note]) { c.Peers = nil },
		"3 nodes, but got 2":       func(c *serve.Config[note]) { c.Nodes = 3 },
		"from 0 to 1, got 2":       func(c *serve.Config[note]) { c.ID = 2 },
		"set Config.Dir":           func(c *serve.Config[note]) { c.Dir = "" },
		"set Config.Request":       func(c *serve.Config[note]) { c.Request = nil },
		"HOST:PORT":                func(c *serve.Config[note]) { c.Peers = []string{"a", "b"} },
		"the address 127.0.0.1:1":  func(c *serve.Config[note]) { c.Peers = []string{":1", "127.0.0.1:1"} },
		"it belongs to n2, not n1": func(c *serve.Config[note]) { c.Dir = used.Dir },
		"in use":                   func(c *serve.Config[note]) { c.Dir = running.Dir },
	} {
		config := newConfigs(t, 2)[0]
		config.Peers = slices.Clone(config.Peers)
		change(&config)
		if _, err := serve.Start(config, newNotebook); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want one with %q", err, want)
		}
	}
}
