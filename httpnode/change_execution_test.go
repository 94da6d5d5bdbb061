package httpnode

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// TestOutcomes covers the responses that a healthy cluster does not produce, and checks them against openapi.yaml.
func TestOutcomes(t *testing.T) {
	told := func(status wire.Status, o wire.Outcome) core.Response {
		return core.Response{Status: status, Value: wire.AppendOutcome(nil, &o), Reason: "why", Shard: 2, Token: []byte("T")}
	}
	const (
		add, put = `{"add":1}`, `{"value":7}`
		expires  = `"expires":"1970-01-01T00:00:09.000Z"`
		post     = `"message":"Error in POST"`
		token    = `"causal-metadata":"T"}`
	)
	two := list(`{"key":"a","value":7,"ttl":5}`, `{"key":"b","add":1,"if-lease":3}`)
	five, seven := entityTag([]byte("5")), entityTag([]byte("7"))
	sum := wire.Effect{Status: wire.StatusReplaced, Value: []byte("5")}
	passing := wire.Effect{Status: wire.StatusCreated, Expires: hlc.At(9000)}
	type effects = []wire.Effect
	c := newConformance(t)
	for _, test := range []struct {
		method, target, body string
		response             core.Response
		status               int
		tag, want            string
	}{
		{"PUT", keyX, put, told(wire.StatusAnswered, wire.Outcome{Effects: effects{passing}}), 201, seven,
			`{"message":"Added successfully","replaced":false,"committed":false,"shard-id":"2",` + expires + `,` + token},
		{"DELETE", keyX, ``, told(wire.StatusAnswered, wire.Outcome{Committed: true, Effects: effects{{Status: wire.StatusDeleted}}}), 200, "",
			`{"message":"Deleted successfully","doesExist":true,"committed":true,"shard-id":"2",` + token},
		{"PUT", keyX, put, told(wire.StatusUnconfirmed, wire.Outcome{Effects: effects{passing}}), 503, seven,
			`{"error":"why","code":"took-effect","message":"Error in PUT","committed":false,"shard-id":"2",` + expires + `,` + token},
		{"POST", keyX, add, told(wire.StatusUnconfirmed, wire.Outcome{Committed: true, Effects: effects{sum}}), 503, five,
			`{"error":"why","code":"took-effect",` + post + `,"value":5,"committed":true,"shard-id":"2",` + token},
		{"POST", listingPath, two, told(wire.StatusUnconfirmed, wire.Outcome{Committed: true, Effects: effects{passing, sum}}), 503, "",
			fmt.Sprintf(`{"error":"why","code":"took-effect",%s,"committed":true,"results":[{"key":"a","existed":false,"tag":%q,%s},{"key":"b","existed":true,"value":5,"tag":%q}],%s`,
				post, seven, expires, five, token)},
		{"POST", listingPath, two, told(wire.StatusUnmet, wire.Outcome{Failed: 1, Effects: effects{{Status: wire.StatusUnmet}}}), 412, "",
			`{"error":"Condition does not hold: the lease has ended","code":"not-met",` + post + `,"key":"b","doesExist":false,` + token},
		{"POST", keyX, `{"lease":1,"ttl":1}`, told(wire.StatusUnmet, wire.Outcome{Effects: effects{{Status: wire.StatusUnmet}}}), 412, "",
			`{"error":"Condition did not hold when the write was first sent","code":"not-met",` + post + `,"doesExist":false,` + token},
		{"POST", keyX, add, told(wire.StatusUnfit, wire.Outcome{Effects: effects{{Status: wire.StatusUnfit, Value: []byte("5"), Expires: passing.Expires}}}), 409, five,
			`{"error":"why","code":"invalid",` + post + `,"doesExist":true,"value":5,"shard-id":"2",` + expires + `,` + token},
		{"POST", listingPath, two, told(wire.StatusAnswered, wire.Outcome{Effects: effects{sum}}), 503, "",
			`{"error":"` + unknownOutcomeMessage + `","code":"unknown",` + post + `}`},
		{"POST", listingPath, two, core.Response{Status: wire.StatusUnknown}, 503, "", `{"error":"` + unknownOutcomeMessage + `","code":"unknown",` + post + `}`},
		{"POST", listingPath, two, core.Response{Status: wire.StatusBusy, Reason: "why"}, 503, "", `{"error":"why","code":"unavailable",` + post + `}`},
		{"POST", listingPath, two, core.Response{Status: wire.StatusReused, Reason: "why"}, 422, "", `{"error":"why","code":"invalid",` + post + `}`},
		{"POST", keyX, add, core.Response{Status: wire.StatusNoMajority, Reason: "why"}, 503, "", `{"error":"why","code":"unavailable",` + post + `,"needs":"quorum"}`},
		{"PUT", keyX, put, core.Response{Status: wire.StatusTooOld, Reason: "why"}, 503, "",
			`{"error":"why","code":"unavailable","message":"Error in PUT","needs":"release"}`},
	} {
		n := fakeNode(t, respondingMachine(test.response, new([]core.Request)), Config{})
		w := do(n.Handler(), test.method, test.target, test.body, idempotencyKeyHeader, "1")
		wantJSON(t, w, test.status, test.want)
		if w.Header().Get("ETag") != test.tag || (w.Header().Get("Retry-After") != "") != strings.Contains(test.want, `"unavailable"`) {
			t.Errorf("%s has the header %v", w.Body, w.Header())
		}
		r, _ := http.NewRequestWithContext(t.Context(), test.method, test.target, http.NoBody)
		c.check(r, w.Code, w.Header(), w.Body.Bytes())
	}
}

// TestWritesAreCountedByMethod checks that an idempotency key does not change how a write is counted.
func TestWritesAreCountedByMethod(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	do(h, "PUT", keyX, `{"value":1}`, idempotencyKeyHeader, "1")
	do(h, "PUT", keyX, `{"value":2}`, idempotencyKeyHeader, "1")
	do(h, "POST", keyX, `{"add":1}`)
	do(h, "POST", keyX, `{"insert":[1]}`)
	do(h, "POST", keyX, `{"add":0.5}`)
	do(h, "POST", listingPath, list(`{"key":"a","value":1}`))
	do(h, "DELETE", keyX, ``, idempotencyKeyHeader, "2")
	text := do(h, "GET", metricsPath, "").Body.String()
	for _, series := range [][2]string{
		{"put", "created"}, {"put", "id_reused"}, {"post", "replaced"}, {"post", "unfit"}, {"post", "invalid"}, {"post", "answered"}, {"delete", "deleted"},
	} {
		if line := fmt.Sprintf("sequitur_requests_total{operation=%q,outcome=%q} 1\n", series[0], series[1]); !strings.Contains(text, line) {
			t.Errorf("the metrics lack %s", line)
		}
	}
}

func TestPostsKeepCookies(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	for target, body := range map[string]string{keyX: `{"add":1}`, listingPath: list(`{"key":"a","value":1}`, `{"key":"b","value":1}`)} {
		w := do(h, "POST", target+"?session=cookie", body)
		if token := tokenOf(t, w); token == "" || !strings.Contains(strings.Join(w.Header().Values("Set-Cookie"), " "), token) {
			t.Errorf("%s: %v %s", target, w.Header(), w.Body)
		}
	}
}

func TestPermissionsOfChanges(t *testing.T) {
	secret := auth.NewSecret()
	line := "app " + auth.HashSecret(secret)
	file := writeTestFile(t, t.TempDir(), "clients", []byte(line+" read r/ rw/\n"+line+" write w/ rw/\nanybody - read,write public/\n"))
	var asked []core.Request
	h := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusShardDown}, &asked), Config{Doors: Security{ClientsFile: file}}).Handler()
	want := func(status int, target, body string, header ...string) {
		t.Helper()
		if w := do(h, "POST", target, body, header...); w.Code != status || (len(asked) > 0) != (status == http.StatusServiceUnavailable) {
			t.Errorf("%s %s: %d %s, want %d", target, body, w.Code, w.Body, status)
		}
		asked = nil
	}
	const admitted = http.StatusServiceUnavailable // the shard is down
	for _, test := range []struct {
		members, allowed string
		onKey            bool
	}{
		{`"value":1`, " w/ rw/", false}, {`"delete":true`, " w/ rw/", false},
		{`"if-match":"*"`, " r/ rw/", false}, {`"if-lease":1`, " r/ rw/", false},
		{`"value":1,"if-value":1`, " rw/", false}, {`"delete":true,"if-lease":1`, " rw/", false},
		{`"value":1,"keep-ttl":true`, " rw/", false}, {`"touch":true,"ttl":1`, " rw/", true},
		{`"if-revision":"1"`, " r/ rw/", false}, {`"value":1,"if-revision":"1"`, " rw/", false}, {`"delete":true,"previous":true`, " rw/", false},
		{`"add":1`, " rw/", true}, {`"remove":[1]`, " rw/", true}, {`"lease":1,"ttl":1`, " rw/", true},
	} {
		for _, key := range []string{"r/", "w/", "rw/", "other/"} {
			status := http.StatusForbidden
			if strings.Contains(test.allowed, " "+key) {
				status = admitted
			}
			want(status, listingPath, list(`{"key":"w/first","value":1}`, `{"key":"`+key+`",`+test.members+`}`), "Authorization", "Bearer "+secret)
			if test.onKey {
				want(status, keyPathPrefix+key, "{"+test.members+"}", "Authorization", "Bearer "+secret)
			}
		}
	}
	for key, status := range map[string]int{"w/": http.StatusForbidden, "rw/": admitted} {
		if w := do(h, "PUT", keyPathPrefix+key, `{"value":1,"keep-ttl":true}`, "Authorization", "Bearer "+secret); w.Code != status {
			t.Errorf("PUT %s with keep-ttl: %d %s, want %d", key, w.Code, w.Body, status)
		}
		for _, query := range []string{"?previous=true", "?if-revision=1"} {
			if w := do(h, "DELETE", keyPathPrefix+key+query, "", "Authorization", "Bearer "+secret); w.Code != status {
				t.Errorf("DELETE %s%s: %d %s, want %d", key, query, w.Code, w.Body, status)
			}
		}
	}
	public := `{"key":"public/a","add":1}`
	want(admitted, listingPath, list(public))
	want(http.StatusUnauthorized, listingPath, list(public, `{"key":"w/a","value":1}`))
	want(http.StatusUnauthorized, listingPath, "unread", "Authorization", "Bearer "+auth.NewSecret())
}

// TestSettingsOfChanges checks that the idempotency window and the set size limit reach the machine and clients.
func TestSettingsOfChanges(t *testing.T) {
	if _, err := New(Config{Machine: core.Config{Address: testAddress, RepeatWindow: 59 * time.Second}}); err == nil || !strings.Contains(err.Error(), "at least one minute") {
		t.Errorf("a window of 59 s: %v", err)
	}
	for window, want := range map[time.Duration]string{0: "300", time.Minute: "60"} {
		h := realNode(t, Config{Machine: core.Config{RepeatWindow: window}, MaxValueSize: 10}).Handler()
		if w := do(h, "GET", nodesPath, ""); !strings.Contains(w.Body.String(), `"repeat-window-seconds":`+want+",") {
			t.Errorf("a window of %v: %s", window, w.Body)
		}
		for i, status := range []int{201, 200, 409} { // [100,101,102] has 13 bytes
			if w := do(h, "POST", keyX, fmt.Sprintf(`{"insert":[%d]}`, 100+i)); w.Code != status {
				t.Errorf("insertion %d: %d %s", i+1, w.Code, w.Body)
			}
		}
	}
}
