package clients

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// testLostAcquire loses an acquisition with changes on its way to the node. After the caller has given up, neither the
// client's cleanup nor a late copy may apply the changes, even if another client used the same holder in the meantime.
func testLostAcquire(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f, other := newFaultProxy(t, node), newGoDriver(t).openPinned("b", 20, node.Address)
	c := d.openPinned("a", 2, f.url)
	other.do("try acquire", "lease", "ada", 600).succeeds()
	var lost atomic.Pointer[string]
	var cleanedUp atomic.Bool
	free := make(chan struct{})
	f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(idHeader) == "" {
			proxyTo(node, w, r)
			return
		}
		body, _ := io.ReadAll(r.Body) // the client may be gone
		// On a busy machine, the first request of the cleanup can overtake the acquisition.
		if strings.Contains(string(body), `"add"`) && lost.CompareAndSwap(nil, new(string(body))) {
			<-r.Context().Done()
			return
		}
		select {
		case <-free:
			r.Body = io.NopCloser(strings.NewReader(string(body)))
			response := recordResponse(node, r)
			cleanedUp.CompareAndSwap(false, response.Code < http.StatusInternalServerError)
			replay(response)(w, r)
		case <-r.Context().Done():
		}
	})
	c.do("try acquire", "lease", "ada", 600, list{object{"key": "jobs", "add": 1}}).fails("unknown")
	poll.Until(t, "the acquisition to reach the proxy", func() bool { return lost.Load() != nil })
	time.Sleep(300 * time.Millisecond) // the cleanup may see the other client's lease
	other.do("release").succeeds()
	close(free)
	await(t, "the client has cleaned up", cleanedUp.Load)

	late, err := http.NewRequestWithContext(t.Context(), http.MethodPost, f.url+"/key-value-store-keys", strings.NewReader(*lost.Load()))
	must(t, err)
	late.Header.Set(idHeader, f.ids()[0])
	if response := recordResponse(node, late); response.Code != http.StatusUnprocessableEntity {
		t.Errorf("a late copy got %d %s, want 422", response.Code, response.Body)
	}
	other.do("read", list{"jobs", "lease"}).returns(object{})
}
