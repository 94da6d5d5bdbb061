package suite

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// soakSessions is the number of sessions that get, put and delete keys in the soak test.
const soakSessions = 12

// soakLoad is the application in the soak test. It has one client with default settings in each region.
type soakLoad struct {
	ctx       context.Context
	record    *soakRecord
	stores    []*client.Store // by region
	seeded    string          // the state of a session that has seen the initial value of every key
	sessions  []*soakSession
	documents *load.Dataset
	counters  soakCounters
	accounts  soakAccounts
	lease     soakLease
	feeds     [soakRegions]soakFeed
	watches   [soakRegions]soakWatch

	watchers *load.Group
}

// soakCaller is a session of the client in one region.
type soakCaller struct {
	ctx    context.Context // carries the session
	record *soakRecord
	store  *client.Store
	region int
	causal bool // ctx has the setting client.Available
}

// call runs and records a call of the client.
func (c soakCaller) call(method, key string, fn func(context.Context) error) soakCall {
	return c.record.call(c.ctx, soakCall{region: c.region, causal: c.causal, method: method, key: key}, fn)
}

// newSoakLoad creates the clients, and writes the initial values.
func newSoakLoad(ctx context.Context, c *soakCluster, record *soakRecord, documents *load.Dataset) (*soakLoad, error) {
	l := &soakLoad{ctx: ctx, record: record, documents: documents, watchers: load.NewGroup(ctx, nil)}
	for region := range soakRegions {
		store, err := c.newClient(region, record)
		if err != nil {
			l.close()
			return nil, err
		}
		l.stores = append(l.stores, store)
	}
	for n := range soakSessions {
		caller := l.newCaller(client.WithConsistency(ctx, client.Available), n%soakRegions)
		caller.causal = true
		l.sessions = append(l.sessions, &soakSession{soakCaller: caller, number: n})
	}
	first := l.sessions[0]
	for key := range soakSharedKeys {
		first.writeSharedKey(key)
	}
	l.accounts.open(first.soakCaller)
	l.seeded = client.SessionState(first.ctx)
	return l, nil
}

// newClient returns the client of a region.
func (c *soakCluster) newClient(region int, record *soakRecord) (*client.Store, error) {
	// The nodes ignore the secret. It tells the network where a connection comes from, so that the client can keep its
	// own transport.
	config := client.Config{Region: regionName(region), Secret: "client-in-" + regionName(region)}
	c.network.AddClient(config.Secret, soakNodes+region)
	var backends []string
	for i := region; i < soakNodes; i += soakRegions {
		config.Nodes = append(config.Nodes, c.Advertised[i])
		backends = append(backends, c.Addresses[i])
	}
	if region == balancedRegion {
		balancer, err := startBalancer(c.ctx, backends)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(record.log, "the client in %s uses the balancer %s\n", regionName(region), balancer)
		config.Nodes = []string{balancer}
		c.network.Refuse(config.Secret) // it cannot reach the addresses that it discovers
	}
	return client.New(config)
}

func (l *soakLoad) newCaller(ctx context.Context, region int) soakCaller {
	return soakCaller{ctx: client.WithSession(ctx, l.seeded), record: l.record, store: l.stores[region], region: region}
}

// start starts the load, with about rate calls per second. Each kind of call has its own sessions, so a slow one holds
// up no others. stop waits for the calls in flight, and leaves the watches running.
func (l *soakLoad) start(rate int) (stop func()) {
	workers := load.NewGroup(l.ctx, nil)
	every := func(percent float64, fn func()) { // calls fn at a percentage of rate
		interval := time.Duration(float64(time.Second) * 100 / percent / float64(rate))
		workers.RepeatAfter(rand.N(interval), interval, func(int) error {
			fn()
			return nil // the record has any failure, and the load continues
		})
	}
	for _, session := range l.sessions {
		every(55.0/soakSessions, session.callAtRandom)
	}
	for region := range soakRegions {
		inSession := func(percent float64, fn func(soakCaller)) {
			c := l.newCaller(l.ctx, region)
			every(percent/soakRegions, func() { fn(c) })
		}
		inSession(15, l.useDocument)
		inSession(7, l.counters.add)
		inSession(4, l.counters.update)
		inSession(4, l.accounts.transfer)
		inSession(4, l.accounts.audit)
		inSession(3, l.lease.holdOnce)
		inSession(7, l.feeds[region].publish)
		inSession(1, listSharedKeys)
		l.watchers.Go(func(watching context.Context) { l.watches[region].follow(l.newCaller(watching, region)) })
	}
	return workers.Stop
}

// close ends the watches, and closes the clients.
func (l *soakLoad) close() {
	l.watchers.Stop()
	for _, store := range l.stores {
		store.Close()
	}
}

// checkFinalState checks, after the load has stopped, that the watches catch up, that every node ends with the same
// values, and that these account for each acknowledged write exactly once.
func (l *soakLoad) checkFinalState(c *soakCluster, kvnode string) error {
	for region := range l.watches {
		if err := c.waitFor(func() error { return l.watches[region].checkCaughtUp(&l.feeds) }); err != nil {
			l.record.reportViolation("the watch in %s: %v", regionName(region), err)
		}
	}
	l.watchers.Stop() // the nodes count them as waiting requests
	err := c.waitFor(func() error {
		if ok, err := c.hasConverged(); ok || err != nil {
			return err
		}
		return errors.New("the replicas have not converged")
	})
	if err != nil {
		return err
	}
	read := func(key string) any { return readAtAllNodes(c.cluster, l.record, key) }
	for key := range soakSharedKeys {
		read(sharedKeyName(key))
	}
	var reading sync.WaitGroup
	for _, session := range l.sessions {
		reading.Go(func() {
			for key := range soakSharedKeys {
				session.readSharedKey(key)
			}
		})
	}
	reading.Wait()
	number := func(key string) int64 {
		value, _ := read(key).(float64) // a missing key counts as 0
		return int64(value)
	}
	l.counters.checkTotals(l.record, number)
	l.accounts.checkBalances(l.record, number)
	if err := checkDocuments(c, l.documents); err != nil {
		return err
	}
	return runProgram(c.ctx, kvnode, "verify", c.Addresses[0]) // compares all keys, and fails if any differ
}

// readAtAllNodes returns the value of a key, which is a string or a number, or nil if it does not exist. It reports a
// violation unless all nodes return the same.
func readAtAllNodes(c *cluster, record *soakRecord, key string) (first any) {
	for i, address := range c.Addresses {
		var found struct{ Value any }
		status, text, err := c.sendRequest(http.MethodGet, address, keysPath+key, "")
		if err == nil && status != http.StatusNotFound && (status != http.StatusOK || json.Unmarshal(text, &found) != nil) {
			err = fmt.Errorf("%d %s", status, text)
		}
		switch {
		case err != nil:
			record.reportViolation("the final read of %s at node %d failed: %v", key, i+1, err)
		case i == 0:
			first = found.Value
		case found.Value != first:
			record.reportViolation("the final value of %s is %v at node 1, but %v at node %d", key, first, found.Value, i+1)
		}
	}
	return first
}
