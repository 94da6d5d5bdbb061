//go:build linux

package main

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestRequestsWithinMaxMemory sends bursts of requests that are expensive to decode or have large responses. Each one gets
// its usual status or a 503, and the peak RSS stays within --max-memory.
func TestRequestsWithinMaxMemory(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const most, several = 96 << 20, "/key-value-store-keys"
	c := newClusterIn(t, t.TempDir(), 1, fmt.Sprintf("MAX_MEMORY=%d", most))
	zeros := func(n int) string { return "[" + strings.Repeat("0,", n) + "0]" }
	var numbers strings.Builder
	for i := range 160_000 {
		numbers.WriteString(strconv.Itoa(i) + ",")
	}
	distinct := "[" + numbers.String() + "0]"
	nest := func(depth int) string { return strings.Repeat(`{"a":`, depth) + "1" + strings.Repeat("}", depth) }
	nested := nest(api.MaxValueDepth - 1)
	tooDeep := nest(9990)
	for _, burst := range []struct {
		name               string
		clients            int
		method, path, body string
		status             int
	}{
		{"too many changes", 16, "POST", several, `{"changes":` + zeros(1_900_000) + `}`, 400},
		{"too many elements", 16, "POST", several, `{"changes":[{"key":"a","insert":` + zeros(1_900_000) + `}]}`, 413},
		{"duplicate insertions", 8, "POST", keysPath + "set", `{"insert":` + zeros(500_000) + `}`, 200},
		{"oversized set", 8, "POST", keysPath + "set", `{"insert":` + distinct + `}`, 409},
		{"removals", 16, "POST", keysPath + "set", `{"remove":` + distinct + `}`, 200},
		{"nesting", 64, "PUT", keysPath + "deep", `{"value":` + strings.Repeat(`{"":`, 10_000), 400},
		{"excessive nesting", 64, "PUT", keysPath + "deep", `{"value":` + tooDeep + `}`, 400},
		{"nested value", 64, "PUT", keysPath + "deep", `{"value":` + nested + `}`, 200},
		{"nested condition", 64, "POST", several, `{"changes":[{"key":"deep","if-value":` + nested + `}]}`, 200},
		{"deeper condition", 64, "POST", several, `{"changes":[{"key":"deep","if-value":` + tooDeep + `}]}`, 412},
		{"condition on a nested value", 64, "POST", several, `{"changes":[{"key":"deep","if-value":1}]}`, 412},
		{"nested element", 64, "POST", keysPath + "deep-set", `{"insert":[` + nested + `]}`, 200},
		{"deeper removal", 64, "POST", keysPath + "deep-set", `{"remove":[` + tooDeep + `]}`, 200},
		{"large values", 32, "PUT", keysPath + "large", `{"value":"` + strings.Repeat("x", 1_000_000) + `"}`, 200},
		{"large responses", 32, "GET", several + "?key=large", "", 200},
	} {
		var served atomic.Int64
		var clients sync.WaitGroup
		for range burst.clients {
			clients.Go(func() {
				switch a, err := c.try(0, burst.method, burst.path, burst.body); {
				case err != nil:
					t.Errorf("%s: %v", burst.name, err)
				case a.Status == burst.status, a.Status == http.StatusCreated && burst.status == http.StatusOK:
					served.Add(1)
				case a.Status != http.StatusServiceUnavailable:
					t.Errorf("%s: status %d, want %d or 503", burst.name, a.Status, burst.status)
				}
			})
		}
		if clients.Wait(); served.Load() == 0 {
			t.Errorf("%s: every request got a 503", burst.name)
		}
		t.Logf("%s: %d of %d served", burst.name, served.Load(), burst.clients)
		c.wantPeakMemoryWithin(t, most)
	}
}
