package httpnode

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestOtherClusterIsRejected(t *testing.T) {
	const key, other = keyPathPrefix + "k", "0123456789abcdef"
	n := realNode(t, Config{})
	own := n.Status().Cluster
	for _, c := range []struct {
		method, path, body, cluster string
		status                      int
		closes                      bool
	}{
		{http.MethodPut, key, `{"value":1}`, other, http.StatusServiceUnavailable, true},
		{http.MethodPut, key, `{"value":1}`, "staging", http.StatusBadRequest, true},
		{http.MethodGet, key, "", own, http.StatusNotFound, false},
		{http.MethodGet, key, "", "", http.StatusNotFound, false},
		{http.MethodGet, listingPath, "", other, http.StatusServiceUnavailable, true},
		{http.MethodGet, healthPath, "", other, http.StatusServiceUnavailable, true},
		{http.MethodGet, nodesPath, "", other, http.StatusOK, true},
	} {
		w := do(n.Handler(), c.method, c.path, c.body, clusterHeader, c.cluster)
		marked := w.Header().Get(clusterHeader) == "other"
		closes := w.Header().Get("Connection") == "close"
		if w.Code != c.status || closes != c.closes || marked != (c.status == http.StatusServiceUnavailable) {
			t.Errorf("%+v: got %d %v %s", c, w.Code, w.Header(), w.Body)
		}
	}
}

func TestClusterIsCheckedBeforeHost(t *testing.T) {
	n := realNode(t, Config{AllowedHosts: []string{"staging.test"}})
	w := do(n.Handler(), http.MethodGet, "http://production.test"+listingPath, "", clusterHeader, "0123456789abcdef")
	if w.Code != http.StatusServiceUnavailable {
		t.Errorf("got %d %s, want 503", w.Code, w.Body)
	}
}

func TestNodeWithoutClusterIsNotForeign(t *testing.T) {
	var requests []core.Request
	n := fakeNode(t, respondingMachine(core.Response{}, &requests), Config{})
	w := do(n.Handler(), http.MethodDelete, keyPathPrefix+"k", "", clusterHeader, "0123456789abcdef")
	if w.Code != http.StatusServiceUnavailable || w.Header().Get(clusterHeader) != "" || len(requests) > 0 {
		t.Errorf("got %d %v %s, and the machine got %d requests", w.Code, w.Header(), w.Body, len(requests))
	}
}

func TestClusterChangesWhileBodyArrives(t *testing.T) {
	for _, c := range []struct {
		name             string
		next             *view.Configuration
		status, requests int
	}{
		{"same cluster", &view.Configuration{Cluster: 1}, http.StatusCreated, 1},
		{"other cluster", &view.Configuration{Cluster: 2}, http.StatusServiceUnavailable, 0},
		{"no cluster", nil, http.StatusServiceUnavailable, 0},
	} {
		var requests []core.Request
		m := respondingMachine(core.Response{Status: wire.StatusCreated}, &requests)
		m.configuration = &view.Configuration{Cluster: 1}
		n := fakeNode(t, m, Config{})
		body, upload := io.Pipe()
		go func() {
			defer func() { _ = upload.Close() }()
			_, _ = io.WriteString(upload, `{"value":`) // returns once the handler reads the body
			n.engine.mu.Lock()
			m.configuration = c.next
			n.engine.mu.Unlock()
			n.engine.onTimer()
			_, _ = io.WriteString(upload, `1}`)
		}()
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPut, keyPathPrefix+"k", body)
		r.Header.Set(clusterHeader, "0000000000000001")
		w := httptest.NewRecorder()
		n.Handler().ServeHTTP(w, r)
		if w.Code != c.status || len(requests) != c.requests {
			t.Errorf("%s: got %d %s, and the machine got %d requests", c.name, w.Code, w.Body, len(requests))
		}
	}
}
