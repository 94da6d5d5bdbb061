//go:build docker

package docker

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

var dataMiB = flag.Int("data", 0, "MiB of values for TestBeyondMemory; 0 skips it")

const (
	largeClusterNodes = 3
	containerMiB      = 256
	largeValueSize    = 16 << 10
	bulkClients       = 32
)

// TestBeyondMemory fills three small containers with default settings. Under a load of overwrites and reads, it then kills
// one node and replaces another. No call may fail, no value may be lost, and no node may be killed for lack of memory.
// It needs Linux and a local engine.
func TestBeyondMemory(t *testing.T) {
	if *dataMiB == 0 {
		t.Skip("make test-beyond-memory runs it")
	}
	if *dataMiB < 0 {
		t.Fatalf("-data must be positive, got %d", *dataMiB)
	}
	c := newLargeCluster(t)
	store, err := client.New(client.Config{Nodes: c.addresses})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Close)
	writer := defaultClient{store}
	ctx := client.WithSession(rig.ctx)
	data := load.NewDataset("doc/", *dataMiB*(1<<20/largeValueSize), largeValueSize)
	c.forEach("writing", data.Len(), func(key int) error { return data.Write(ctx, writer, key) })
	c.forEach("overwriting", data.Len()/16, func(int) error { return data.Write(ctx, writer, rand.IntN(data.Len())) })

	background := load.For(t)
	var clients []*load.Client
	for range 4 {
		clients = append(clients, background.Repeat(40*time.Millisecond, func(int) error {
			return errors.Join(data.Write(ctx, writer, rand.IntN(data.Len())), data.Check(ctx, writer, rand.IntN(data.Len())))
		}))
	}
	load.Await(t, 10, clients...)
	const restarted, replaced = 0, 2
	c.docker(t, "kill", c.node(restarted))
	load.Await(t, 10, clients...)
	c.docker(t, "start", c.node(restarted))
	c.waitUntilReady("the restart", data.Len())

	if err := c.removeContainer(c.node(replaced)); err != nil { // with its volume
		t.Fatal(err)
	}
	c.startNode(replaced)
	c.waitUntilReady("the replacement", data.Len())
	load.Await(t, 10, clients...)
	background.Stop()
	for _, client := range clients {
		t.Logf("a client made %d writes and reads meanwhile; the slowest pair took %.1f s", client.Completed(), client.Slowest().Seconds())
	}

	c.waitUntilConverged()
	c.forEach("checking the old nodes", data.Len(), func(key int) error { return data.Check(ctx, c.readers[key%2], key) })
	c.docker(t, "kill", c.node(0), c.node(1)) // the new node must not get any value from them
	c.running = []int{replaced}
	c.forEach("checking the new node", data.Len(), func(key int) error { return data.Check(ctx, c.readers[replaced], key) })
	t.Logf("%d MiB of values; peak RSS %d of %d MiB", *dataMiB, c.peak>>20, containerMiB)
}

// largeCluster is one shard of containers with a memory limit.
type largeCluster struct {
	*cluster
	readers []nodeReader
	running []int
	peak    int64 // the highest RSS of any node so far, in bytes
}

func newLargeCluster(t *testing.T) *largeCluster {
	c := &largeCluster{cluster: newCluster(t)}
	c.addresses = c.addresses[:largeClusterNodes]
	c.since = time.Now()
	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: bulkClients}, Timeout: poll.Timeout}
	t.Cleanup(web.CloseIdleConnections)
	for i, address := range c.addresses {
		c.startNode(i)
		c.running = append(c.running, i)
		c.readers = append(c.readers, nodeReader{web, address})
	}
	c.waitUntilReady("the start", 0)
	return c
}

func (c *largeCluster) startNode(i int) {
	memory := fmt.Sprint(containerMiB, "m")
	c.startWith(c.owner, i, "--memory", memory, "--memory-swap", memory, "--volume", "/data",
		"-e", "VIEW="+strings.Join(c.addresses, ","), "-e", "SHARD_COUNT=1")
}

// forEach runs a phase that calls operation count times.
func (c *largeCluster) forEach(phase string, count int, operation func(n int) error) {
	_, err := load.WithProgress(c.owner.Output(), phase, bulkClients, count, func(_, n int) error { return operation(n) })
	if err != nil {
		c.owner.Errorf("%s: %v", phase, err)
	}
	c.endPhase(phase)
}

func (c *largeCluster) endPhase(phase string) {
	c.owner.Logf("%s took %.0f s; peak RSS in MiB: %v", phase, time.Since(c.since).Seconds(), c.checkNodes())
	c.since = time.Now()
	if c.owner.Failed() {
		c.owner.FailNow()
	}
}

// checkNodes ends the test if a node has exited, and returns the peak RSS of each in MiB.
func (c *largeCluster) checkNodes() (peaks []int64) {
	for _, i := range c.running {
		var state struct {
			Running, OOMKilled bool
			Pid, ExitCode      int
		}
		text := c.docker(c.owner, "inspect", "--format", "{{json .State}}", c.node(i))
		if err := json.Unmarshal([]byte(text), &state); err != nil {
			c.owner.Fatal(err)
		}
		if !state.Running || state.OOMKilled {
			c.owner.Fatalf("%s has exited: %+v", short(i), state)
		}
		_, peak := nodeproc.ResidentMemory(state.Pid)
		c.peak = max(c.peak, peak)
		peaks = append(peaks, peak>>20)
	}
	return peaks
}

// waitUntilReady waits until each node is ready and has that many keys. Only the limit of the whole run bounds the wait.
func (c *largeCluster) waitUntilReady(phase string, keys int) {
	for _, i := range c.running {
		for attempt := 1; !c.owner.Failed(); attempt++ {
			ready, _ := c.Send(c.urls[i], http.MethodGet, "/readyz", "") // empty until the node listens
			status, _ := c.Send(c.urls[i], http.MethodGet, "/sequitur/status", "")
			if ready.Status == http.StatusOK && status.Members["keys"] == float64(keys) {
				break
			}
			if attempt%10 == 0 {
				c.owner.Logf("%s has %v of %d keys; peak RSS in MiB: %v; %v", short(i), status.Members["keys"], keys, c.checkNodes(), ready)
			}
			time.Sleep(500 * time.Millisecond)
		}
	}
	c.endPhase(phase)
}

func (c *largeCluster) waitUntilConverged() {
	applied := func(i int) any {
		return c.MustSend(c.owner, c.urls[i], http.MethodGet, "/sequitur/status", "").Members["have"]
	}
	for _, i := range c.running[1:] {
		poll.Until(c.owner, "the replicas have the same writes", func() bool { return reflect.DeepEqual(applied(0), applied(i)) })
	}
}

// defaultClient implements load.Reader and load.Writer with the Go client.
type defaultClient struct{ store *client.Store }

func (c defaultClient) Read(ctx context.Context, key string) (value string, err error) {
	_, err = c.store.Get(ctx, key, &value)
	return value, err
}

func (c defaultClient) Write(ctx context.Context, key, value string) error {
	return c.store.Put(ctx, key, value)
}

// nodeReader implements load.Reader with plain requests to one node.
type nodeReader struct {
	web     *http.Client
	address string
}

func (r nodeReader) Read(ctx context.Context, key string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+r.address+api.KeysPath+key, nil)
	if err != nil {
		return "", err
	}
	response, err := r.web.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s responded with %s: %s", r.address, response.Status, body)
	}
	return load.ValueOf(body), err
}
