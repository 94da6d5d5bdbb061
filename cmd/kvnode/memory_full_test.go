//go:build linux

package main

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// residentBody returns the body of a PUT whose value is as large as a string of n characters, and cannot be ejected.
func residentBody(n int) string { return `{"value":["` + strings.Repeat("v", n-len("[]")) + `"]}` }

// TestMaxMemory fills a node until it rejects values, kills it, and restarts it. The node must keep all data, stay
// within its memory limit throughout, and accept values again after deletions.
func TestMaxMemory(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const writers, most = 4, 64 << 20
	c := newClusterIn(t, t.TempDir(), 1, fmt.Sprintf("MAX_MEMORY=%d", most))
	value := residentBody(300_000)
	var written [writers]int
	var all sync.WaitGroup
	for w := range written {
		all.Go(func() {
			for refused := 0; written[w] < most/len(value); {
				switch a, err := c.try(0, http.MethodPut, fmt.Sprintf("%s%d-%d", keysPath, w, written[w]), value); {
				case err != nil:
					t.Error(err)
					return
				case a.Status == http.StatusServiceUnavailable:
					text, _ := a.Members["error"].(string)
					if !strings.HasPrefix(text, "The memory of "+c.Addresses[0]+" is full") || !strings.Contains(text, "arrays") {
						t.Error(a)
						return
					}
					// A burst may be rejected until the node has measured how much of its heap is garbage.
					if refused++; refused == 5 {
						return
					}
					time.Sleep(300 * time.Millisecond)
				case a.Status != http.StatusCreated:
					t.Error(a)
					return
				default:
					refused = 0
					written[w]++
				}
			}
		})
	}
	all.Wait()
	c.wantPeakMemoryWithin(t, most)
	c.Nodes[0].Kill()
	c.start(t, 0)
	c.waitReady(t, 0)
	want := func(method, path, body string, status int) {
		t.Helper()
		if a := c.request(t, 0, method, path, body); a.Status != status {
			t.Errorf("%s %s: status %d, want %d", method, path, a.Status, status)
		}
	}
	total := 0
	for w, n := range written {
		for i := range n {
			key := fmt.Sprintf("%s%d-%d", keysPath, w, i)
			if total++; total%8 == 0 {
				want(http.MethodGet, key, "", http.StatusOK)
			}
			if i%2 == 0 {
				want(http.MethodDelete, key, "", http.StatusOK)
			}
		}
	}
	if total < most/8/len(value) || total > most/len(value) {
		t.Errorf("%d values of %d bytes were taken", total, len(value))
	}
	c.until(t, 0, "/sequitur/status", func(a api.Response) bool { return a.Members["memory-full"] == false })
	want(http.MethodPut, keysPath+"new", value, http.StatusCreated)
	c.wantPeakMemoryWithin(t, most)
}

// wantPeakMemoryWithin checks that the peak RSS of each node is at most most bytes. It excludes the pages of the
// executable, which the kernel can reclaim.
func (c *cluster) wantPeakMemoryWithin(t *testing.T, most int) {
	t.Helper()
	for _, node := range c.Nodes {
		wantPeakMemoryOf(t, node.PID(), most)
	}
}

func wantPeakMemoryOf(t *testing.T, pid, most int) {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	kib := func(name string) (n int) {
		_, rest, _ := strings.Cut(string(status), name)
		if _, err := fmt.Sscan(rest, &n); err != nil {
			t.Fatal(name, err)
		}
		return n
	}
	peak := kib("VmHWM:") - kib("RssFile:")
	t.Logf("%d KiB at most", peak)
	if peak<<10 > most && len(buildFlags) == 0 { // the race detector needs much more
		t.Errorf("the node had %d KiB, of %d", peak, most>>10)
	}
}
