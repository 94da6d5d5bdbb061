package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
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
	processes [raftkv.Replicas]*exec.Cmd
	began     time.Time

	mu       sync.Mutex
	calls    []lab.Call
	answered int
}

func freeAddresses(t *testing.T, count int) (addresses []string) {
	for range count {
		listener, err := net.Listen("tcp", "127.0.0.85:0") // outgoing connections take their ports at another address
		if err != nil {
			listener, err = net.Listen("tcp", "127.0.0.1:0")
		}
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		addresses = append(addresses, listener.Addr().String())
	}
	return addresses
}

func (c *cluster) start(i int) {
	p := exec.CommandContext(c.t.Context(), os.Args[0], "-id", strconv.Itoa(i+1), "-dir", filepath.Join(c.dir, strconv.Itoa(i)),
		"-peers", strings.Join(c.addresses[:raftkv.Replicas], ","), "-http", c.addresses[raftkv.Replicas+i])
	p.Env, p.Stderr = append(os.Environ(), serverVariable+"=1"), c.t.Output()
	if err := p.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.processes[i] = p
}

func (c *cluster) kill(i int) {
	_ = c.processes[i].Process.Kill() // it may have exited
	_ = c.processes[i].Wait()
}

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
	poll, deadline := time.Tick(10*time.Millisecond), time.Now().Add(time.Minute)
	for want := answered() + 200; answered() < want; {
		if now := <-poll; now.After(deadline) {
			c.t.Fatal("the cluster has stopped responding")
		}
	}
}

// TestProcesses kills each of three processes under load, and then all at once.
func TestProcesses(t *testing.T) {
	tier.Slow(t)
	c := &cluster{t: t, dir: t.TempDir(), addresses: freeAddresses(t, 2*raftkv.Replicas), began: time.Now()}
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
	for begin, up := time.Now(), false; !up; time.Sleep(10 * time.Millisecond) { // a process that is starting cannot handle a signal
		if _, up = c.call(0, 0, raftkv.Message{Op: raftkv.Get, Key: "k0"}); !up && time.Since(begin) > time.Minute {
			t.Fatal("the first process does not respond")
		}
	}

	t.Logf("%d requests, %d with a response", len(c.calls), c.answered)
	if f := lab.Linearizable(model.Store)(&lab.History{Calls: c.calls, Clients: names, End: netsim.Time(time.Since(c.began))}); f != nil {
		t.Error(f.Explanation)
	}
	if err := errors.Join(c.processes[0].Process.Signal(syscall.SIGTERM), c.processes[0].Wait()); err != nil {
		t.Errorf("a graceful shutdown: %v", err)
	}
}
