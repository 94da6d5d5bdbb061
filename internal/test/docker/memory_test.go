//go:build docker

package docker

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// TestLittleMemory fills a container limited to 96 MiB with small and large values, and kills it repeatedly. The node
// must never be OOM-killed, and must serve reads and deletions throughout.
func TestLittleMemory(t *testing.T) {
	const memory, rounds, writers, roundTime = "96m", 3, 16, 4 * time.Second
	port := reservePort(t)
	rig.run(t, t, "little", "-p", port+":8085", "--memory", memory, "--memory-swap", memory, rig.image)
	c, url := newClient(rig.ctx), "http://127.0.0.1:"+port
	var written, refused atomic.Int64
	for round := range rounds {
		c.PollUntil(t, url, "/readyz", func(a api.Response) bool { return a.Status == http.StatusOK })
		end := time.Now().Add(roundTime)
		// A slow machine needs longer to fill the memory, so a round continues until a write has been rejected.
		writing := func() bool {
			return time.Now().Before(end) || refused.Load() == 0 && time.Since(end) < poll.Timeout
		}
		var all sync.WaitGroup
		for w := range writers {
			value := `{"value":["` + strings.Repeat("x", []int{10, 1000, 300_000}[(w+round)%3]) + `"]}` // arrays stay in memory
			all.Go(func() {
				for i := 0; writing(); i++ {
					key := fmt.Sprintf("%s%d-%d-%d", api.KeysPath, round, w, i)
					a, err := c.Send(url, http.MethodPut, key, value)
					switch {
					case err == nil && a.Status == http.StatusCreated:
						written.Add(1)
					case err == nil && a.Status == http.StatusServiceUnavailable:
						refused.Add(1)
					default:
						t.Errorf("PUT: %v %v", a, err)
						return
					}
					want := map[int]int{http.StatusCreated: http.StatusOK, http.StatusServiceUnavailable: http.StatusNotFound}[a.Status]
					for _, method := range []string{http.MethodGet, http.MethodDelete} {
						if i%10 != 0 {
							break
						}
						if a, err := c.Send(url, method, key, ""); err != nil || a.Status != want {
							t.Errorf("%s: %v %v, want %d", method, a, err, want)
							return
						}
					}
				}
			})
		}
		all.Wait()
		if state := rig.docker(t, "inspect", "--format", "{{.State.Running}} {{.State.OOMKilled}}", rig.name("little")); state != "true false" {
			t.Fatalf("it runs, was killed for its memory: %s", state)
		}
		rig.docker(t, "kill", rig.name("little"))
		rig.docker(t, "start", rig.name("little"))
	}
	c.PollUntil(t, url, "/readyz", func(a api.Response) bool { return a.Status == http.StatusOK })
	t.Logf("%d values were taken, %d refused", written.Load(), refused.Load())
	if refused.Load() == 0 {
		t.Error("its memory was never full")
	}
}
