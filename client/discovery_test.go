package client

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

// lateNode is a transport to the nodes a:1 and b:1, of which b:1 refuses its first request.
type lateNode struct{ hasStarted atomic.Bool }

func (l *lateNode) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host == "b:1" && !l.hasStarted.Swap(true) {
		return nil, syscall.ECONNREFUSED
	}
	status := fmt.Sprintf(`{"cluster":"c","address":%q,"min-release":"0.7.0","nodes":[{"address":"a:1"},{"address":"b:1"}]}`, r.URL.Host)
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(status))}, nil
}

func TestDiscoveryAddsNoConfiguredNodeAgain(t *testing.T) {
	s, err := New(Config{Nodes: []string{"a:1", "b:1"}, Transport: &lateNode{}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.discoverMembers()
	if got := len(s.nodes.all()); got != 2 {
		t.Errorf("the client knows %d nodes, want 2", got)
	}
}
