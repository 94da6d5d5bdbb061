package httpnode

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestRevisionHeader(t *testing.T) {
	for _, test := range []struct {
		status wire.Status
		want   string
	}{
		{wire.StatusDeleted, "00000000000000001230"},
		{wire.StatusNotFound, ""}, // the timestamp is that of a tombstone
		{wire.StatusUnmet, ""},
	} {
		m := respondingMachine(core.Response{Status: test.status, Clock: 1230}, new([]core.Request))
		if got := do(fakeNode(t, m, Config{}).Handler(), "DELETE", keyX, "").Header().Get(revisionHeader); got != test.want {
			t.Errorf("%v has the revision %q, want %q", test.status, got, test.want)
		}
	}
}

// bodyFor returns a valid body for a GET, PUT or DELETE of a key.
func bodyFor(method string) string {
	if method == http.MethodPut {
		return `{"value":1}`
	}
	return ""
}

func TestRevisionsOfEvents(t *testing.T) {
	t.Parallel()
	n, address := serveNode(t, nil, Config{})
	write := func(method string) string {
		return `"revision":"` + do(n.Handler(), method, keyPathPrefix+"a", bodyFor(method)).Header().Get(revisionHeader) + `"}`
	}
	for query, entry := range map[string]string{"": `{"key":"a","value":1,`, "?values=false": `{"key":"a",`} {
		first := write("PUT")
		stream := openStream(t, http.DefaultClient, "http://"+address+listingPath+query, "Prefer", "revisions")
		readUntil(t, stream, entry+first)
		readUntil(t, stream, entry+write("PUT"))
		readUntil(t, stream, `{"key":"a","deleted":true,`+write("DELETE"))
	}
}

// A program gets null if it looks for the revision of a missing key, or during an upgrade.
func TestNullRevisionIsRejected(t *testing.T) {
	for method, body := range map[string]string{
		"PUT":    `{"value":1,"if-revision":null}`,
		"DELETE": `{"if-revision":null}`,
		"POST":   `{"add":1,"if-revision":null}`,
	} {
		var requests []core.Request
		m := respondingMachine(core.Response{Status: wire.StatusReplaced}, &requests)
		response := do(fakeNode(t, m, Config{}).Handler(), method, keyX, body)
		if response.Code != http.StatusBadRequest || len(requests) > 0 {
			t.Errorf("%s %s: got status %d and %d writes, want 400 and none", method, body, response.Code, len(requests))
		}
	}
}

func TestRevisionInRequestHeaderIsRejected(t *testing.T) {
	t.Parallel()
	_, address := serveNode(t, nil, Config{})
	for _, name := range []string{"if-revision", revisionHeader} {
		for method, text := range map[string]string{"PUT": `{"value":1}`, "DELETE": "", "POST": `{"add":1}`} {
			r, _ := http.NewRequestWithContext(t.Context(), method, "http://"+address+keyX, strings.NewReader(text)) // it is valid
			r.Header[name] = []string{"1"}
			response, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			body, err := io.ReadAll(response.Body)
			response.Body.Close()
			if response.StatusCode != http.StatusBadRequest || !strings.Contains(string(body), "if-revision in the query") {
				t.Errorf("%s with %s: got %d %s, %v", method, name, response.StatusCode, body, err)
			}
		}
	}
}

func TestSpellingsOfPrevious(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	for query, want := range map[string]bool{
		"previous=1": true, "previous": true, "w=all&previous": true, "previous=Yes": true,
		"previous=false": false, "previous=0": false,
	} {
		do(h, "PUT", keyX, bodyFor("PUT"))
		for _, method := range []string{"PUT", "DELETE"} {
			w := do(h, method, keyX+"?"+query, bodyFor(method))
			if w.Code != http.StatusOK || strings.Contains(w.Body.String(), `"previous":1`) != want {
				t.Errorf("%s ?%s: got %d %s", method, query, w.Code, w.Body)
			}
		}
	}
}
