package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/examples/raftkv"
	"github.com/sequitur-kv/sequitur/examples/raftkv/model"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// With this variable, the test binary is the server.
const serverVariable = "RAFTKV_SERVER"

func TestMain(m *testing.M) {
	if os.Getenv(serverVariable) != "" {
		main()
	}
	os.Exit(m.Run())
}

// cluster is three server processes, and the history of their clients.
type cluster struct {
	t         *testing.T
	dir       string
	addresses []string // for peers, then for clients
	processes [raftkv.Replicas]*nodeproc.Process
	began     time.Time

	mu       sync.Mutex
	calls    []lab.Call
	answered int
}

func (c *cluster) start(i int) {
	p := exec.CommandContext(c.t.Context(), os.Args[0], "-id", strconv.Itoa(i+1), "-dir", filepath.Join(c.dir, strconv.Itoa(i)),
		"-peers", strings.Join(c.addresses[:raftkv.Replicas], ","), "-http", c.addresses[raftkv.Replicas+i])
	p.Env, p.Stderr = append(os.Environ(), serverVariable+"=1"), c.t.Output()
	var err error
	if c.processes[i], err = nodeproc.Start(p, nil); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) kill(i int) { c.processes[i].Kill() }

// call sends a request to a node, and adds it to the history unless it has certainly had no effect.
func (c *cluster) call(client, node int, request raftkv.Message) (response raftkv.Message, ok bool) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	body, _ := json.Marshal(request)
	r, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+c.addresses[raftkv.Replicas+node], bytes.NewReader(body))
	call := lab.Call{Client: client, Request: request, Invoked: netsim.Time(time.Since(c.began))}
	w, err := http.DefaultClient.Do(r)
	if err == nil {
		defer w.Body.Close()
		ok = w.StatusCode == http.StatusOK && json.NewDecoder(w.Body).Decode(&response) == nil
	} else if errors.Is(err, syscall.ECONNREFUSED) {
		return response, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if call.Returned, call.Operation = netsim.Time(time.Since(c.began)), len(c.calls)+1; ok {
		call.Answer = response
		c.answered++
	}
	c.calls = append(c.calls, call)
	return response, ok
}

// runClient sends random requests to random nodes until ctx ends.
func (c *cluster) runClient(ctx context.Context, client int) {
	seen := map[string]string{}
	for n := 0; ctx.Err() == nil; n++ {
		m := raftkv.Message{Op: []raftkv.Op{raftkv.Get, raftkv.Put, raftkv.Swap}[rand.IntN(3)], Key: fmt.Sprint("k", rand.IntN(8))}
		if m.Op != raftkv.Get {
			m.Value, m.Old = fmt.Sprint(client, ".", n), seen[m.Key]
		}
		if response, ok := c.call(client, rand.IntN(raftkv.Replicas), m); ok {
			seen[m.Key] = response.Value
		}
	}
}

// awaitProgress waits until the clients have got 200 more responses.
func (c *cluster) awaitProgress() {
	answered := func() int {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.answered
	}
	want := answered() + 200
	poll.Until(c.t, "the cluster responds", func() bool { return answered() >= want })
}

// TestProcesses kills each of three processes under load, and then all at once.
func TestProcesses(t *testing.T) {
	tier.Slow(t)
	c := &cluster{t: t, dir: t.TempDir(), addresses: ports.For(t, 2*raftkv.Replicas), began: time.Now()}
	everyNode := func(do func(int)) {
		for i := range raftkv.Replicas {
			do(i)
		}
	}
	everyNode(c.start)
	defer everyNode(c.kill)
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	stopClients := func() { cancel(); clients.Wait() }
	defer stopClients()
	var names []string
	for client := range 6 {
		names = append(names, fmt.Sprint("c", client+1))
		clients.Go(func() { c.runClient(ctx, client) })
	}
	everyNode(func(i int) {
		c.awaitProgress()
		c.kill(i)
		c.awaitProgress()
		c.start(i)
	})
	c.awaitProgress()
	everyNode(c.kill)
	everyNode(c.start)
	c.awaitProgress()
	stopClients()
	poll.Until(t, "the first process responds", func() bool { // a process that is starting cannot handle a signal
		_, ok := c.call(0, 0, raftkv.Message{Op: raftkv.Get, Key: "k0"})
		return ok
	})

	t.Logf("%d requests, %d with a response", len(c.calls), c.answered)
	if f := lab.Linearizable(model.Store)(&lab.History{Calls: c.calls, Clients: names, End: netsim.Time(time.Since(c.began))}); f != nil {
		t.Error(f.Explanation)
	}
	if err := c.processes[0].Stop(syscall.SIGTERM); err != nil {
		t.Errorf("a graceful shutdown: %v", err)
	}
}
