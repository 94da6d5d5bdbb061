package httpnode

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestWriteModes sends each kind of write with every combination of w, quorum and idempotency key.
//
// A pattern has a group for each w: none, 1, local, majority and all. A group has a letter for each quorum: none, false
// and true. C is a command, p a plain write, d a plain write with core.CopiesDefault, and x a rejection.
func TestWriteModes(t *testing.T) {
	const command = "CCC CCx CCC CCC CCC"
	const until = "?until=2999-01-01T00:00:00Z"
	namesCluster := []string{clusterHeader, ""}
	for _, test := range []struct {
		requests           [][3]string // method, target and body
		header             []string
		unkeyed, generated string // with a key of the caller, the pattern is always command
	}{
		{
			requests:  [][3]string{{"PUT", keyX, `{"value":1,"ttl":5}`}, {"DELETE", keyX}, {"POST", bytesPathPrefix + "x", "text"}},
			unkeyed:   "ddC ppx ppC ppC ppC",
			generated: "CCC ppx ppC CCC CCC",
		},
		{
			requests: [][3]string{
				{"POST", keyX, `{"add":1}`},
				{"POST", keyX, `{"insert":[1]}`},
				{"POST", keyX + until, `{"add":1}`},
				{"POST", listingPath, list(`{"key":"a","value":1}`)},
				{"POST", listingPath, list(`{"key":"a","value":1}`, `{"key":"b","delete":true}`)},
			},
			unkeyed:   "CCC ppx CpC CpC CpC",
			generated: command,
		},
		{
			requests:  [][3]string{{"POST", keyX, `{"add":1}`}, {"POST", listingPath + until, list(`{"key":"a","value":1}`)}},
			header:    namesCluster,
			unkeyed:   "CCC ppx CpC CpC CpC",
			generated: command,
		},
		{
			requests:  [][3]string{{"POST", keyX + until, `{"add":1}`}, {"POST", listingPath + until, list(`{"key":"a","insert":[1]}`)}},
			header:    namesCluster, // as the clients of 0.7.0 do
			unkeyed:   "pCC ppx ppC ppC ppC",
			generated: command,
		},
		{
			requests:  [][3]string{{"PUT", keyX, `{"value":1}`}, {"DELETE", keyX}, {"POST", keyX, `{"add":1}`}},
			header:    []string{ifMatch, "*"},
			unkeyed:   command,
			generated: command,
		},
		{
			requests: [][3]string{
				{"PUT", keyX, `{"value":1,"keep-ttl":true}`},
				{"PUT", keyX, `{"value":1,"if-revision":"7"}`},
				{"DELETE", keyX + "?previous=true"},
				{"POST", keyX, `{"add":1,"max":5}`},
				{"POST", keyX, `{"add":1,"ttl":5}`},
				{"POST", keyX, `{"touch":true,"ttl":5}`},
				{"POST", keyX, `{"lease":"ada","ttl":5}`},
				{"POST", listingPath, list(`{"key":"a","value":1}`, `{"key":"b","add":1}`)},
				{"POST", listingPath, list(`{"key":"a","value":1}`, `{"key":"b","if-value":1}`)},
			},
			unkeyed:   command,
			generated: command,
		},
	} {
		usual := newModeProbe(t, Config{})
		strict := newModeProbe(t, Config{RequireQuorum: true})
		for _, request := range test.requests {
			for id, want := range map[string]string{"": test.unkeyed, "own": command, wire.GeneratedIDPrefix + "1": test.generated} {
				if got := usual.pattern(request, id, test.header); got != want {
					t.Errorf("%s %s with the key %q: got %s, want %s", request, test.header, id, got, want)
				}
				if got := strict.pattern(request, id, test.header); strings.Trim(got, "C ") != "" {
					t.Errorf("%s %s with the key %q and RequireQuorum: got %s, want only commands", request, test.header, id, got)
				}
			}
		}
	}
}

// modeProbe finds out how a node passes writes to its machine.
type modeProbe struct {
	t       *testing.T
	handler http.Handler
	asked   []core.Request
}

func newModeProbe(t *testing.T, config Config) *modeProbe {
	p := &modeProbe{t: t}
	p.handler = fakeNode(t, respondingMachine(core.Response{Status: wire.StatusShardDown}, &p.asked), config).Handler()
	return p
}

// pattern sends a request with every w and quorum, and returns the pattern that TestWriteModes describes.
func (p *modeProbe) pattern(request [3]string, id string, header []string) string {
	if id != "" {
		header = append([]string{idempotencyKeyHeader, id}, header...)
	}
	path, ownQuery, _ := strings.Cut(request[1], "?")
	var groups []string
	for _, w := range []string{"", "1", "local", "majority", "all"} {
		group := ""
		for _, quorum := range []string{"", "false", "true"} {
			query, _ := url.ParseQuery(ownQuery)
			for name, value := range map[string]string{"w": w, "quorum": quorum} {
				if value != "" {
					query.Set(name, value)
				}
			}
			p.asked = nil
			status := do(p.handler, request[0], path+"?"+query.Encode(), request[2], header...).Code
			group += p.letter(status, w, id)
		}
		groups = append(groups, group)
	}
	return strings.Join(groups, " ")
}

// letter classifies the last request. It checks that the write concern has reached the machine, and so has the
// idempotency key of a command.
func (p *modeProbe) letter(status int, w, id string) string {
	if status == http.StatusBadRequest && len(p.asked) == 0 {
		return "x"
	}
	request := p.asked[0]
	write := wire.Write{Alone: !request.If.Asked}
	if request.Op == wire.OpChange {
		var err error
		if write, err = wire.ReadWrite(request.Value); err != nil {
			p.t.Fatal(err)
		}
	}
	copies := map[string]core.WriteConcern{"local": core.CopiesLocal, "majority": core.CopiesMajority, "all": core.CopiesAll}[w]
	switch {
	case write.Alone && request.Copies == core.CopiesDefault:
		return "d"
	case write.Alone && request.Copies == copies:
		return "p"
	case request.Copies == copies && write.ID == id:
		return "C"
	}
	return "?"
}

// wantWrite sends a write to n, and checks the status, and that the response matches openapi.yaml. marks is the only
// field of the body that writeMarks may match, or "".
func (n *faultyNode) wantWrite(c *conformance, method, path, body string, status int, marks string) {
	c.t.Helper()
	w := do(n.Handler(), method, path, body)
	c.check(httptest.NewRequest(method, path, http.NoBody), w.Code, w.Header(), w.Body.Bytes())
	got := strings.Join(writeMarks.FindAllString(w.Body.String(), -1), ",")
	hasHeader := w.Header().Get(quorumHeader) == "none"
	if w.Code != status || got != marks || hasHeader != (marks == unconfirmed) {
		c.t.Errorf("%s %s %s: got %d %s, %s: %t; want %d with %q", method, path, body, w.Code, w.Body, quorumHeader, hasHeader, status, marks)
	}
}

var writeMarks = regexp.MustCompile(`"(committed|confirmed|needs)":"?\w+"?`)

const (
	committed   = `"committed":true`
	uncommitted = `"committed":false`
	unconfirmed = `"confirmed":false`
	needsQuorum = `"needs":"quorum"`
)

func TestUnconfirmedWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes, _ := faultyCluster(t, nil)
		leader, isolated := nodes[0], nodes[2]
		c := newConformance(t)
		isolated.wantWrite(c, "PUT", keyX, `{"value":1}`, http.StatusCreated, "")
		wantMetrics(t, isolated.Node, "unconfirmed_total 0")

		for _, other := range nodes[:2] {
			isolated.cutLinkTo(other)
			other.cutLinkTo(isolated)
		}
		begin := time.Now()
		isolated.wantWrite(c, "PUT", keyX, `{"value":2}`, http.StatusOK, unconfirmed) // before the node has noticed
		if took := time.Since(begin); took > 3*time.Second {
			t.Errorf("the first write after the cut took %v, want at most 3s", took)
		}
		isolated.isolate(t, nodes)
		begin = time.Now()
		isolated.wantWrite(c, "DELETE", keyX, "", http.StatusOK, unconfirmed)
		isolated.wantWrite(c, "DELETE", keyX, "", http.StatusNotFound, unconfirmed) // the key may come back
		isolated.wantWrite(c, "PUT", bytesPathPrefix+"x", "text", http.StatusCreated, unconfirmed)
		isolated.wantWrite(c, "PUT", keyX+"?w=1", `{"value":3}`, http.StatusOK, "")
		if took := time.Since(begin); took > 0 {
			t.Errorf("the writes waited %v for replicas that are down", took)
		}
		isolated.wantResponse(t, "PUT", keyX+"?w=majority", `{"value":4}`, http.StatusServiceUnavailable, `"code":"took-effect"`)
		wantMetrics(t, isolated.Node, "unconfirmed_total 4")

		leader.wantWrite(c, "PUT", keyX, `{"value":5}`, http.StatusOK, "")
		wantMetrics(t, leader.Node, "unconfirmed_total 0")
	})
}

// TestGuardedKeys writes keys with and without a guard, at a node with a quorum and at an isolated one.
func TestGuardedKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes, _ := faultyCluster(t, nil)
		follower, isolated := nodes[1], nodes[2]
		c := newConformance(t)
		const swapped, counter, unguarded, deleted = keyPathPrefix + "swapped", keyPathPrefix + "counter", keyPathPrefix + "put", keyX
		follower.wantWrite(c, "PUT", swapped+"?previous=true&w=all", `{"value":1}`, http.StatusCreated, committed)
		follower.wantWrite(c, "POST", counter+"?w=all", `{"add":1}`, http.StatusCreated, committed)
		follower.wantWrite(c, "PUT", unguarded+"?quorum=true&w=all", `{"value":1}`, http.StatusCreated, committed)
		follower.wantWrite(c, "POST", deleted, `{"add":1}`, http.StatusCreated, committed)
		follower.wantWrite(c, "DELETE", deleted+"?w=all", "", http.StatusOK, committed)
		isolated.isolate(t, nodes)

		for _, write := range [][3]string{
			{"PUT", swapped, `{"value":2}`},
			{"PUT", swapped + "?w=1", `{"value":3}`},
			{"POST", counter + "?w=1", `{"add":1}`},
			{"POST", listingPath + "?w=1", list(`{"key":"other","value":1}`, `{"key":"swapped","value":4}`)},
			{"DELETE", swapped + "?w=1"},
			{"POST", unguarded, `{"add":1}`},
			{"POST", listingPath, list(`{"key":"a","value":1}`, `{"key":"b","value":1}`)},
		} {
			isolated.wantWrite(c, write[0], write[1], write[2], http.StatusServiceUnavailable, needsQuorum)
			follower.wantWrite(c, write[0], write[1], write[2], http.StatusOK, committed)
		}
		isolated.wantWrite(c, "PUT", unguarded, `{"value":2}`, http.StatusOK, unconfirmed)
		isolated.wantWrite(c, "POST", deleted+"?w=1", `{"add":1}`, http.StatusCreated, uncommitted)
		isolated.wantWrite(c, "POST", listingPath+"?w=1", list(`{"key":"a","value":1}`, `{"key":"b","value":1}`), http.StatusOK, uncommitted)
	})
}
