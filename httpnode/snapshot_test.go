package httpnode

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

// slowClient calls onFlush when it has received the first part of a response.
type slowClient struct {
	*httptest.ResponseRecorder
	onFlush func()
}

func (c *slowClient) Flush() {
	c.onFlush()
	c.onFlush = func() {}
}

// TestSlowSnapshotSeesDeletions deletes all keys while a client stalls in the middle of a snapshot. The tombstones
// must stay until the snapshot is complete, and no longer.
func TestSlowSnapshotSeesDeletions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := realNode(t, Config{})
		forAllKeys := func(method, body string) {
			for i := range 100 {
				do(n.Handler(), method, fmt.Sprint(keyPathPrefix, i), body)
			}
			time.Sleep(30 * time.Second)
		}
		forAllKeys(http.MethodPut, `{"value":"`+strings.Repeat("v", 10_000)+`"}`)
		w := &slowClient{httptest.NewRecorder(), func() { forAllKeys(http.MethodDelete, "") }}
		n.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, snapshotPath, nil))
		r, err := backup.NewReader(w.Body)
		if err != nil {
			t.Fatal(err)
		}
		exists := map[string]bool{}
		for e, err := r.Next(); !errors.Is(err, io.EOF); e, err = r.Next() {
			if err != nil {
				t.Fatal(err, w.Header())
			}
			if exists[e.Key] = true; e.Deleted {
				delete(exists, e.Key)
			}
		}
		if r.Summary.Keys == 0 || len(exists) > 0 {
			t.Errorf("the snapshot sent %d values, and misses the deletion of %v", r.Summary.Keys, exists)
		}
		time.Sleep(30 * time.Second)
		if left := n.engine.snapshotStats().Tombstones; left > 0 {
			t.Errorf("%d tombstones remain after the snapshot", left)
		}
	})
}

// TestSnapshotQuery checks that a mistyped prefix does not select all keys.
func TestSnapshotQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := realNode(t, Config{})
		for query, want := range map[string]int{"prefix=a": 200, "prefx=a": 400, "prefix=%zz": 400, "prefix=a&prefix=b": 400} {
			if got := do(n.Handler(), http.MethodGet, snapshotPath+"?"+query, "").Code; got != want {
				t.Errorf("%s: got status %d, want %d", query, got, want)
			}
		}
	})
}
