// Command app is the application in the runs of package stack. It makes the calls that it receives on port 8080 (see
// package remote) with the Go client.
//
// # Reading order
//
//	main.go        receiving calls; stores and sessions
//	read.go        reads, backups and watches
//	write.go       writes
//	revisions.go   revisions, previous values, bytes and directories
//	attempts.go    recording the HTTP requests of a call
//	balancer.go    the TCP load balancer
//	patterns.go    concurrent uses of the client, and their audit
//	queue.go       clients that wait for a lease
//	jobs.go        short-lived clients, and late copies of their writes
//	unreliable.go  delayed and lost responses
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
)

// app holds the state that outlasts a call.
type app struct {
	mu        sync.Mutex
	stores    map[remote.Store]*store
	sessions  map[int]context.Context
	followers map[int]*follower        // by session
	leases    map[uint64]*client.Lease // by fencing token
	ledger    ledger
	balancer  *balancer // nil until a store needs it
}

// store is a client that makes one call at a time.
type store struct {
	*client.Store
	config    remote.Store
	transport http.RoundTripper
}

func main() {
	panic(http.ListenAndServe(":8080", &app{ //nolint:gosec // it runs only in the simulator
		stores: map[remote.Store]*store{}, sessions: map[int]context.Context{}, followers: map[int]*follower{}, leases: map[uint64]*client.Lease{},
		ledger: ledger{expected: map[string]bounds{}},
	}))
}

func (a *app) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var call remote.Call
	must(json.NewDecoder(r.Body).Decode(&call))
	must(json.NewEncoder(w).Encode(a.run(&call)))
}

// must ends the process after an error, which fails the run.
func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func (a *app) run(call *remote.Call) *remote.Reply {
	if call.Method == remote.Run {
		return a.ledger.runPattern(call)
	}
	s, session := a.prepare(call)
	if call.Store.Name == "" {
		defer func() { go s.Close() }()
	}
	log := new(attemptLog)
	ctx, cancel := withTimeLimit(client.WithConsistency(withAttemptLog(session, log), call.Consistency), call)
	defer cancel() // this also stops the renewal of a lease
	reply := new(remote.Reply)
	var err error
	switch call.Method {
	case remote.Read:
		err = s.read(ctx, call, reply)
	case remote.List:
		err = s.list(ctx, call, reply)
		reply.Torn = log.hasSeveralPages()
	case remote.Watch:
		err = newFollower(ctx, s, call.Revisions).next(ctx, reply)
	case remote.Follow:
		err = a.followerOf(session, call, s).next(ctx, reply)
	case remote.Backup:
		err = s.backup(ctx, reply)
	case remote.Write:
		err = a.write(ctx, s, call, log, reply)
	default:
		must(fmt.Errorf("unknown method %q", call.Method))
	}
	if err != nil {
		reply.Code, reply.Error = client.Unavailable, err.Error()
		if failure, ok := errors.AsType[*client.Error](err); ok {
			reply.Code = failure.Code
		}
	}
	reply.Attempts, reply.Waited = log.attempts(), log.waited.Load()
	return reply
}

// withTimeLimit returns a context that ends after the timeout of a call.
func withTimeLimit(ctx context.Context, call *remote.Call) (context.Context, context.CancelFunc) {
	if !call.Canceled {
		return context.WithTimeout(ctx, call.Timeout)
	}
	ctx, cancel := context.WithCancel(ctx)
	time.AfterFunc(call.Timeout, cancel)
	return ctx, cancel
}

// prepare returns the store and the session of a call, and creates them if necessary.
func (a *app) prepare(call *remote.Call) (*store, context.Context) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if call.Store.Balanced && a.balancer == nil {
		a.balancer = newBalancer(strings.Split(call.Store.Nodes, ","))
	}
	if a.stores[call.Store] == nil || call.Store.Name == "" {
		a.stores[call.Store] = newStore(call.Store, a.balancer)
	}
	if a.sessions[call.Session] == nil {
		a.sessions[call.Session] = client.WithSession(context.Background())
	}
	return a.stores[call.Store], a.sessions[call.Session]
}

// newStore returns a client. It needs b only if config.Balanced is set.
func newStore(config remote.Store, b *balancer) *store {
	var trusted *tls.Config
	if config.TLS {
		ca, err := os.ReadFile(remote.CAFile)
		must(err)
		trusted = &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
		trusted.RootCAs.AppendCertsFromPEM(ca)
	}
	nodes := strings.Split(config.Nodes, ",")
	transport := newLoggingTransport(trusted)
	if config.Balanced {
		nodes = []string{balancerAddress}
		transport.DialContext = b.dial
	}
	s := &store{config: config, transport: transport}
	var err error
	s.Store, err = client.New(client.Config{Nodes: nodes, Secret: config.Secret, TLS: trusted, Transport: s.transport})
	must(err)
	return s
}
