package httpnode

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
)

// viewMachine returns a machine that responds to membership queries for a five-node cluster in which e:1 is down.
func viewMachine(configuration *view.Configuration) *fakeMachine {
	m := &fakeMachine{configuration: configuration}
	m.onStep = func(input core.Input, out *core.Output) {
		if input.Kind != core.InputRequest {
			return
		}
		response := core.Response{ID: input.Request.ID, Status: wire.StatusAnswered, Shard: 1, Count: 4000}
		switch input.Request.Op {
		case wire.OpView:
			response.Members = []string{"a:1", "b:1", "c:1", "d:1"}
		case wire.OpShardIDs:
			response.Members = []string{"1", "2"}
		case wire.OpShardMembers, wire.OpKeyCount:
			if input.Request.Shard != 1 && input.Request.Shard != 2 {
				response = core.Response{ID: input.Request.ID, Status: wire.StatusNoShard}
			}
			response.Members = []string{"a:1", "b:1"}
		}
		out.Replies = append(out.Replies, response)
	}
	return m
}

func TestViewAndShards(t *testing.T) {
	const shards = "/key-value-store-shard/"
	const noShard = `{"error":"Shard ID does not exist","message":"Error in GET"}`
	tests := []struct {
		target string
		status int
		want   string
	}{
		{"/key-value-store-view", 200, `{"message":"View retrieved successfully","view":"a:1,b:1,c:1,d:1"}`},
		{shards + "shard-ids", 200, `{"message":"Shard IDs retrieved successfully","shard-ids":["1","2"]}`},
		{shards + "node-shard-id", 200, `{"message":"Shard ID of the node retrieved successfully","shard-id":"1"}`},
		{shards + "shard-id-members/2", 200, `{"message":"Members of shard ID retrieved successfully","shard-id-members":["a:1","b:1"]}`},
		{shards + "shard-id-key-count/1", 200, `{"message":"Key count of shard ID retrieved successfully","shard-id-key-count":4000}`},
		{shards + "shard-id-members/3", 404, noShard},
		{shards + "shard-id-members/", 404, noShard},
		{shards + "shard-id-members/1/", 404, noShard},
		{shards + "shard-id-members/01", 404, noShard},
		{shards + "shard-id-key-count/x", 404, noShard},
		{shards + "shard-id-key-count/-1", 404, noShard},
		{shards + "shard-id-key-count/99999999999999999999", 404, noShard},
		{"/healthz", 200, `{"message":"OK"}`},
	}
	for _, test := range tests {
		t.Run(test.target, func(t *testing.T) {
			n := fakeNode(t, viewMachine(bootstrapConfig(2, "a:1", "b:1", "c:1", "d:1", "e:1")), Config{})
			wantJSON(t, do(n.Handler(), "GET", test.target, ""), test.status, test.want)
		})
	}
}

// change is an administrative request, and the request that the machine must receive for it.
type change struct {
	method, target, body string
	asked                core.Request
}

const addMember = "/key-value-store-shard/add-member/"

func changes() (invite, remove, add, reshard change) {
	const member = `{"socket-address":"f:1"}`
	return change{"PUT", "/key-value-store-view", member, core.Request{Op: wire.OpInvite, Member: "f:1"}},
		change{"DELETE", "/key-value-store-view", member, core.Request{Op: wire.OpRemove, Member: "f:1"}},
		change{"PUT", addMember + "2", member, core.Request{Op: wire.OpAddMember, Member: "f:1", Shard: 2}},
		change{"PUT", "/key-value-store-shard/reshard", `{"shard-count":3}`, core.Request{Op: wire.OpReshard, Count: 3}}
}

// make sends the change to a node whose machine responds with response.
func (c change) make(t *testing.T, response core.Response) *httptest.ResponseRecorder {
	t.Helper()
	var asked []core.Request
	n := fakeNode(t, respondingMachine(response, &asked), Config{})
	w := do(n.Handler(), c.method, c.target, c.body)
	if len(asked) != 1 || !reflect.DeepEqual(asked[0], c.asked) {
		t.Errorf("the machine is asked %+v, want %+v", asked, c.asked)
	}
	return w
}

// TestMemberAddressSpelling checks that a member's address is mapped to its spelling in the configuration, and that
// other addresses are left alone.
func TestMemberAddressSpelling(t *testing.T) {
	var asked []core.Request
	m := respondingMachine(core.Response{Status: wire.StatusAnswered}, &asked)
	m.configuration = bootstrapConfig(1, "Node1:1", "[FD00::1]:1", "b:1", "B:1")
	n := fakeNode(t, m, Config{})
	for address, want := range map[string]string{
		"node1:1": "Node1:1", "NODE1.:1": "Node1:1", "[fd00:0::1]:1": "[FD00::1]:1", "b:1": "b:1", "B:1": "B:1", "Node2:1": "Node2:1",
	} {
		asked = nil
		do(n.Handler(), "DELETE", "/key-value-store-view", `{"socket-address":"`+address+`"}`)
		if len(asked) != 1 || asked[0].Member != want {
			t.Errorf("%s: the machine is asked %+v, want it to be %s", address, asked, want)
		}
	}
}

func TestChanges(t *testing.T) {
	invite, remove, add, reshard := changes()
	declined := func(result view.Result) core.Response {
		return core.Response{Status: wire.StatusDeclined, Outcome: view.Outcome{Result: result}}
	}
	const missing = "No majority of the voters: missing b:1, c:1"
	lost := core.Response{Status: wire.StatusNoMajority, Reason: missing}
	tests := []struct {
		change
		response core.Response
		status   int
		want     string // the body, or only the error text if it does not begin with {
		again    bool   // Retry-After is expected
	}{
		{invite, core.Response{Status: wire.StatusAnswered}, 201, `{"message":"Replica added successfully to the view"}`, false},
		{invite, declined(view.Exists), 404, "Socket address already exists in the view", false},
		{invite, lost, 503, missing, true},
		{invite, core.Response{Status: wire.StatusUnknown}, 503, "Outcome unknown: the change may have taken effect, or may take effect later", false},
		{invite, core.Response{Status: wire.StatusOverloaded}, 503, "Too many cluster changes are pending; try again later", true},
		{invite, declined(view.Ignored), 503, "The request was overtaken by a later one", true},

		{remove, core.Response{Status: wire.StatusAnswered}, 200, `{"message":"Replica deleted successfully from the view"}`, false},
		{remove, declined(view.NotFound), 404, "Socket address does not exist in the view", false},
		{remove, declined(view.LastMember), 400, "The node is the last one that holds the data of its shard", false},
		{remove, declined(view.Busy), 409, "A reshard is in progress; try again when it is done", false},
		{remove, core.Response{Status: wire.StatusUnfinished}, 503, "The node is leaving, and will be removed from the view once it has transferred its unreplicated writes", true},
		{remove, lost, 503, missing, true},

		{add, core.Response{Status: wire.StatusAnswered, Outcome: view.Outcome{Result: view.Done}}, 200, `{"message":"Node added to shard successfully"}`, false},
		{add, core.Response{Status: wire.StatusAnswered, Outcome: view.Outcome{Result: view.Already}}, 200, `{"message":"Node added to shard successfully"}`, false},
		{add, declined(view.NoShard), 404, "Shard ID does not exist", false},
		{add, core.Response{Status: wire.StatusNoShard}, 404, "Shard ID does not exist", false},
		{add, declined(view.NotFound), 404, "Socket address does not exist in the view", false},
		{add, declined(view.Elsewhere), 400, "The node is a member of another shard; reshard, or delete it from the view first", false},
		{add, declined(view.NotSeen), 400, "The node has not been reached since it was added to the view; try again when it is up", false},
		{add, declined(view.Down), 400, "Node is down; start it first", false},
		{add, declined(view.Leaving), 409, "The node is being deleted from the view", false},
		{add, declined(view.Busy), 409, "A reshard is in progress; try again when it is done", false},
		{add, core.Response{Status: wire.StatusUnfinished}, 503, "The node is a member of the shard, and will serve it once it has copied the data", true},
		{add, core.Response{Status: wire.StatusRolledBack}, 503,
			"The node did not join the shard: it was reassigned by a reshard, was removed, or lost its data", true},
		{add, lost, 503, missing, true},

		{reshard, core.Response{Status: wire.StatusAnswered}, 200, `{"message":"Resharding done successfully"}`, false},
		{reshard, declined(view.TooFew), 400, `{"message":"Not enough nodes to provide fault-tolerance with the given shard count!","code":"invalid"}`, false},
		{reshard, declined(view.Busy), 409, "A reshard is in progress; try again when it is done", false},
		{reshard, core.Response{Status: wire.StatusRolledBack}, 503,
			"Resharding made no progress or lost a required node, and was rolled back; the shards are unchanged", true},
		{reshard, core.Response{Status: wire.StatusRolledBack, Reason: "b:1 ended"}, 503,
			"Resharding made no progress or lost a required node, and was rolled back; the shards are unchanged: b:1 ended", true},
		{reshard, core.Response{Status: wire.StatusUnfinished}, 503, "The change is committed, and continues in the background", true},
		{reshard, core.Response{Status: wire.StatusUnknown, Reason: "the leader is not reached"}, 503,
			"Outcome unknown: the change may have taken effect, or may take effect later: the leader is not reached", false},
		{reshard, lost, 503, missing, true},
		{reshard, core.Response{Status: wire.StatusRefused, Reason: "a:1 was deleted from the view"}, 503, "a:1 was deleted from the view", false},
	}
	codes := map[wire.Status]string{wire.StatusUnfinished: `,"code":"took-effect"`, wire.StatusUnknown: `,"code":"unknown"`}
	for _, test := range tests {
		t.Run(test.asked.Op.String()+" "+test.response.Status.String()+" "+test.want, func(t *testing.T) {
			want := test.want
			if want[0] != '{' {
				code := codes[test.response.Status]
				if test.response.Outcome.Result == view.Exists {
					code = `,"code":"invalid"`
				}
				want = `{"error":"` + want + `"` + code + `,"message":"Error in ` + test.method + `"}`
			}
			w := test.make(t, test.response)
			wantJSON(t, w, test.status, want)
			if again := w.Header().Get("Retry-After") != ""; again != test.again {
				t.Errorf("Retry-After is there: %t, want %t", again, test.again)
			}
		})
	}
}

// TestChangeInput checks that invalid input is rejected before it reaches the machine, and that valid input reaches
// it.
func TestChangeInput(t *testing.T) {
	const view, reshard = "/key-value-store-view", "/key-value-store-shard/reshard"
	const tooMany = shard.MaxShards + 1
	var asked []core.Request
	n := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusForming, Reason: "R"}, &asked), Config{})
	for _, test := range []struct {
		method, target, body string
		want                 string // the error; "" if the request reaches the machine
		asked                core.Request
	}{
		{"PUT", view, ``, "Socket address is missing", core.Request{}},
		{"DELETE", view, `{}`, "Socket address is missing", core.Request{}},
		{"PUT", addMember + "1", `{"causal-metadata":null}`, "Socket address is missing", core.Request{}},
		{"PUT", view, `{"socket-address":7}`, "Socket address has the wrong type: a string host:port is expected", core.Request{}},
		{"DELETE", view, `{"socket-address":null}`, "Socket address has the wrong type: a string host:port is expected", core.Request{}},
		{"PUT", addMember + "x", `{"socket-address":"f"}`, "Socket address is not valid: host:port with a port from 1 to 65535 is expected", core.Request{}},
		{"PUT", reshard, `{}`, "Shard count is missing", core.Request{}},
		{"PUT", reshard, `{"shard-count":"2"}`, "Shard count is not valid: it must be a positive integer", core.Request{}},
		{"PUT", reshard, `{"shard-count":0}`, "Shard count is not valid: it must be a positive integer", core.Request{}},
		{"PUT", reshard, `{"shard-count":2.0}`, "Shard count is not valid: it must be a positive integer", core.Request{}},

		{"PUT", view, `{"socket-address":"[::1]:80","causal-metadata":""}`, "", core.Request{Op: wire.OpInvite, Member: "[::1]:80"}},
		{"DELETE", view, `{"socket-address":"f:1"}`, "", core.Request{Op: wire.OpRemove, Member: "f:1"}},
		{"PUT", addMember + "x", `{"socket-address":"f:1"}`, "", core.Request{Op: wire.OpAddMember, Member: "f:1"}},
		{"PUT", addMember + "17", `{"socket-address":"f:1"}`, "", core.Request{Op: wire.OpAddMember, Member: "f:1", Shard: 17}},
		{"PUT", reshard, `{"shard-count":1}`, "", core.Request{Op: wire.OpReshard, Count: 1}},
		{"PUT", reshard, `{"shard-count":1025}`, "", core.Request{Op: wire.OpReshard, Count: tooMany}},
		{"PUT", reshard, `{"shard-count":70000}`, "", core.Request{Op: wire.OpReshard, Count: tooMany}},
		{"PUT", reshard, `{"shard-count":9223372036854775809}`, "", core.Request{Op: wire.OpReshard, Count: tooMany}},
		{"PUT", reshard, `{"shard-count":99999999999999999999}`, "", core.Request{Op: wire.OpReshard, Count: tooMany}},
		{"GET", reshard, ``, "", core.Request{Op: wire.OpProgress}},
	} {
		asked = nil
		w := do(n.Handler(), test.method, test.target, test.body)
		if test.want != "" {
			wantJSON(t, w, 400, `{"error":"`+test.want+`","message":"Error in `+test.method+`"}`)
		}
		if want := test.want == ""; want != (len(asked) == 1) || want && !reflect.DeepEqual(asked[0], test.asked) {
			t.Errorf("%s %s %s: the machine is asked %+v, want %+v", test.method, test.target, test.body, asked, test.asked)
		}
	}
}

func TestReshardProgress(t *testing.T) {
	for phase, name := range map[core.ReshardPhase]string{core.PhaseIdle: "idle", core.PhaseCopying: "copying", core.PhaseSwitched: "switched"} {
		var asked []core.Request
		progress := core.ReshardProgress{Phase: phase, Moved: 40, ToMove: 1 << 40}
		n := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusAnswered, Progress: progress}, &asked), Config{})
		wantJSON(t, do(n.Handler(), "GET", "/key-value-store-shard/reshard", ""), 200,
			`{"message":"Resharding status retrieved successfully","phase":"`+name+`","keys-moved":40,"keys-to-move":1099511627776}`)
	}
}

// TestChangeGivenUp disconnects the client during a membership change.
func TestChangeGivenUp(t *testing.T) {
	n := fakeNode(t, &fakeMachine{}, Config{})
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	r := httptest.NewRequestWithContext(ctx, "PUT", "/key-value-store-shard/reshard", strings.NewReader(`{"shard-count":1}`))
	w := httptest.NewRecorder()
	n.Handler().ServeHTTP(w, r)
	wantJSON(t, w, 503, `{"error":"Outcome unknown: the change may have taken effect, or may take effect later","code":"unknown","message":"Error in PUT"}`)
	if got := n.engine.requests.ended[classAdministration][outcomeUnknown].Load(); got != 1 {
		t.Errorf("%d changes of unknown outcome are counted", got)
	}
}

// TestLongChange checks that a membership change may outlast the server's timeouts.
func TestLongChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := make(chan core.RequestID, 1)
		var id core.RequestID
		m := &fakeMachine{onStep: func(input core.Input, out *core.Output) {
			switch input.Kind {
			case core.InputRequest:
				id = input.Request.ID
				asked <- id
			case core.InputMessage:
				out.Replies = append(out.Replies, core.Response{ID: id, Status: wire.StatusAnswered})
			}
		}}
		n := fakeNode(t, m, Config{})
		server := n.newServer()
		server.ReadTimeout, server.WriteTimeout = 50*time.Millisecond, 50*time.Millisecond
		network := faultnet.InMemory(t)
		listener, err := network.Listen(network.NewAddress())
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan error, 1)
		go func() { ended <- server.Serve(listener) }()
		conn, err := network.DialContext(t.Context(), "tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		c := &client{conn, bufio.NewReader(conn)}
		const body = `{"shard-count":3}`
		c.send(fmt.Sprintf("PUT /key-value-store-shard/reshard HTTP/1.1\r\nHost: n\r\nContent-Length: %d\r\n\r\n%s", len(body), body))
		<-asked
		time.Sleep(4 * server.WriteTimeout)
		_ = n.engine.receiveMessages([]*wire.Message{heartbeat(1)})
		if line, err := c.reader.ReadString('\n'); err != nil || !strings.HasPrefix(line, "HTTP/1.1 200 ") {
			t.Errorf("%q %v", line, err)
		}
		server.cancelRequests()
		if err := server.Close(); err != nil {
			t.Error(err)
		}
		if err := <-ended; !errors.Is(err, http.ErrServerClosed) {
			t.Error(err)
		}
	})
}

// TestNotServing checks the responses during bootstrap. Invalid input is still reported first.
func TestNotServing(t *testing.T) {
	const reason = "Cluster is forming: 1 of 2 nodes seen; missing b:1"
	var asked []core.Request
	n := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusForming, Reason: reason}, &asked), Config{})
	const shards = "/key-value-store-shard/"
	for _, test := range []struct{ method, target, body string }{
		{"GET", "/key-value-store/x", ``}, {"PUT", "/key-value-store/x", `{"value":1}`}, {"DELETE", "/key-value-store/x", ``},
		{"GET", "/key-value-store-view", ``}, {"PUT", "/key-value-store-view", `{"socket-address":"a:1"}`},
		{"DELETE", "/key-value-store-view", `{"socket-address":"a:1"}`},
		{"GET", shards + "shard-ids", ``}, {"GET", shards + "node-shard-id", ``}, {"GET", shards + "shard-id-members/1", ``},
		{"GET", shards + "shard-id-key-count/x", ``}, {"PUT", shards + "add-member/1", `{"socket-address":"a:1"}`},
		{"GET", shards + "reshard", ``}, {"PUT", shards + "reshard", `{"shard-count":1}`},
	} {
		w := do(n.Handler(), test.method, test.target, test.body)
		wantJSON(t, w, 503, `{"error":"`+reason+`","message":"Error in `+test.method+`"}`)
		if w.Header().Get("Retry-After") == "" {
			t.Errorf("%s %s: no Retry-After", test.method, test.target)
		}
	}
	wantJSON(t, do(n.Handler(), "GET", "/healthz", ""), 200, `{"message":"OK"}`)
	wantJSON(t, do(n.Handler(), "PUT", "/key-value-store-view", "{}"), 400, `{"error":"Socket address is missing","message":"Error in PUT"}`)
}

func TestUnassignedNode(t *testing.T) {
	var asked []core.Request
	n := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusNoShard}, &asked), Config{})
	wantJSON(t, do(n.Handler(), "GET", "/key-value-store-shard/node-shard-id", ""), 404,
		`{"error":"Node is not assigned to a shard","message":"Error in GET"}`)
}
