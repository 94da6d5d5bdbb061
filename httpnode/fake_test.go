package httpnode

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// fakeMachine is a machine that is scripted by the test.
type fakeMachine struct {
	onStep        func(input core.Input, out *core.Output)
	configuration *view.Configuration
	leader        string
	obstacle      string
	position      core.Position
	have          causal.Coverage
	figures       core.Stats
	problems      []core.Problem
	down          int // index of the member that is down
}

func (m *fakeMachine) ScanRecords(_, _ []byte) *core.RecordScan { return nil }

func (m *fakeMachine) Step(input core.Input, out *core.Output) {
	*out = core.Output{Position: m.position, WakeAt: input.Mono + time.Hour}
	if m.onStep != nil {
		m.onStep(input, out)
	}
	m.position = out.Position
}

func (m *fakeMachine) Configuration() *view.Configuration { return m.configuration }

func (m *fakeMachine) Preview(view.Change) view.Plan { return view.Plan{} }

func (m *fakeMachine) NotServingReason() string { return m.obstacle }

func (m *fakeMachine) NotReadyReason() string { return m.obstacle }

func (m *fakeMachine) CanExit() bool { return true }

func (m *fakeMachine) UnreplicatedWarning() string { return "" }
func (m *fakeMachine) HasCaughtUp() bool           { return true }
func (m *fakeMachine) RejoinWarning() string       { return "" }

func (m *fakeMachine) Incarnation() view.IncarnationID { return 0xABC }

func (m *fakeMachine) Replica() causal.ReplicaID { return 2 }

func (m *fakeMachine) Shard() shard.ID { return 1 }

func (m *fakeMachine) ShardLeader() string { return m.leader }

func (m *fakeMachine) DeadlineTime() (int64, bool) { return 0, false }

func (m *fakeMachine) RecordBytesOf(store.Account) store.RecordBytes { return store.RecordBytes{} }

func (m *fakeMachine) Applied() causal.Coverage { return m.have }

func (m *fakeMachine) Usage() store.Usage { return m.figures.Usage }

func (m *fakeMachine) Stats() core.Stats { return m.figures }

func (m *fakeMachine) Problems() []core.Problem { return m.problems }

func (m *fakeMachine) Verification() core.Verification { return core.Verification{} }

func (m *fakeMachine) IsMemberUp(member int) bool { return member != m.down }

func (m *fakeMachine) MemberSilentFor(member int) time.Duration {
	return time.Duration(member) * time.Second
}

func (m *fakeMachine) IsMemberDiskFull(member int) bool { return member == 1 }

func (m *fakeMachine) UnconfirmedWriteCount(member int) uint64 { return uint64(10 * member) }

// respondingMachine returns a machine that gives every request this response, and appends the requests to asked.
func respondingMachine(response core.Response, asked *[]core.Request) *fakeMachine {
	return &fakeMachine{onStep: func(input core.Input, out *core.Output) {
		if input.Kind == core.InputRequest {
			request := input.Request
			response.ID, request.ID = request.ID, 0
			*asked = append(*asked, request)
			out.Replies = append(out.Replies, response)
		}
	}}
}

const testAddress = "127.0.0.1:8081"

// openToHTTPTest returns config with the source and the host of httptest.NewRequest allowed.
func openToHTTPTest(config Config) Config {
	config.OpenTo = append(config.OpenTo, netip.MustParsePrefix("192.0.2.1/32"))
	config.AllowedHosts = append(config.AllowedHosts, "example.com")
	return config
}

// fakeNode returns a started node that runs m.
func fakeNode(t testing.TB, m stateMachine, config Config) *Node {
	t.Helper()
	config.Machine.Address = testAddress
	n, err := New(openToHTTPTest(config))
	if err != nil {
		t.Fatal(err)
	}
	n.engine.start(m, 0)
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}

// do serves one request from the node's machine; header is a list of names and values.
func do(h http.Handler, method, target, body string, header ...string) *httptest.ResponseRecorder {
	var reader io.Reader
	if body != "" {
		reader = strings.NewReader(body)
	}
	r := httptest.NewRequestWithContext(context.Background(), method, target, reader)
	r.RemoteAddr = "127.0.0.1:1234"
	if r.URL.Host == "" {
		r.Host = testAddress
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Add(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// wantJSON checks the status, body and content type of a response.
func wantJSON(t *testing.T, w *httptest.ResponseRecorder, status int, body string) {
	t.Helper()
	body = withDefaultCode(status, body)
	if w.Code != status || w.Body.String() != body {
		t.Errorf("got  %d %s\nwant %d %s", w.Code, w.Body, status, body)
	}
	if got := w.Header().Get("Content-Type"); got != "application/json" {
		t.Errorf("Content-Type is %q", got)
	}
}

// withDefaultCode adds the status's default code to an error body that has no code.
func withDefaultCode(status int, body string) string {
	usual := map[int]string{401: "denied", 403: "denied", 404: "not-found", 409: "conflict", 503: "unavailable"}[status]
	if before, after, found := strings.Cut(body, `","message":"Error in `); found && !strings.Contains(before, `","code":"`) {
		return before + `","code":"` + cmp.Or(usual, "invalid") + `","message":"Error in ` + after
	}
	return body
}

// manualLog is a log whose durable position is advanced by the test.
type manualLog struct {
	mu       sync.Mutex
	appended core.Position
	records  int
	advanced func(core.Position, error)
	closed   bool
}

func (*manualLog) Restore() ([]core.Record, core.Position, error) { return nil, 0, nil }

func (l *manualLog) Start(advanced func(core.Position, error)) { l.advanced = advanced }

func (l *manualLog) Append(forget bool, records []core.Record, position core.Position) core.Position {
	l.mu.Lock()
	defer l.mu.Unlock()
	if forget {
		l.records = 0
	}
	l.appended, l.records = position, l.records+len(records)
	return 0
}

func (l *manualLog) Close() error {
	l.closed = true
	return nil
}

// bootstrapConfig returns the initial configuration for the addresses and the number of shards.
func bootstrapConfig(shards int, addresses ...string) *view.Configuration {
	f := view.BootstrapProposal{ShardCount: shards}
	for i, address := range addresses {
		f.Founders = append(f.Founders, view.InitialMember{Address: address, Life: view.IncarnationID(i + 1)})
	}
	return view.InitialConfiguration(f)
}

// heartbeat returns an empty heartbeat with epoch n.
func heartbeat(n uint64) *wire.Message {
	return &wire.Message{Epoch: n, From: 1, To: 2, Body: new(wire.Heartbeat)}
}

func (*fakeMachine) LogStatus() consensus.Status { return consensus.Status{} }

func (*fakeMachine) RestoringMember() string { return "" }

func (*fakeMachine) PrepareRedaction(input core.Input) core.Input { return input }

func (*fakeMachine) SlotUsage(shard.Slot) store.Usage { return store.Usage{} }

func (*fakeMachine) SlotBytes() (bytes [shard.Slots]uint64) { return bytes }
func (*fakeMachine) TombstoneBytes() uint64                 { return 0 }
