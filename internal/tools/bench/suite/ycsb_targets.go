package suite

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// loadIdleTimeout is how long a cluster gets for the compactions and snapshots that follow loading.
const loadIdleTimeout = 30 * time.Second

// newYCSBTarget loads the records into a system.
func newYCSBTarget(sys *systemUnderTest, c RecordClient, data *records) (*ycsbTarget, error) {
	t := &ycsbTarget{sys: sys, records: data, client: c}
	err := t.records.load(sys.ctx, c)
	if err == nil && sys.cluster != nil {
		_, err = sys.cluster.waitForConvergence()
	}
	if err == nil {
		cpuTimeWhenIdle(sys.processes, loadIdleTimeout)
	}
	return t, err
}

// startSequiturTarget starts a cluster on disk, and returns it with a client whose reads are causal.
func startSequiturTarget(sys *systemUnderTest, shards, count int) (*ycsbTarget, error) {
	if _, err := sys.startCluster(shards*replicas, shards, true); err != nil {
		return nil, err
	}
	c, err := sys.newSequiturClient(client.Available)
	if err != nil {
		return nil, err
	}
	return newYCSBTarget(sys, c, newRecords(count))
}

// startSequiturTargets returns one cluster twice: with linearizable reads, and with causal ones.
func startSequiturTargets(sys *systemUnderTest, count int) ([]*ycsbTarget, error) {
	causal, err := startSequiturTarget(sys, 1, count)
	if err != nil {
		return nil, err
	}
	c, err := sys.newSequiturClient(client.Strong)
	return []*ycsbTarget{{sys: sys, records: causal.records, client: c}, causal}, err
}

func startEtcdTargets(sys *systemUnderTest, count int) ([]*ycsbTarget, error) {
	members, err := sys.startEtcd()
	if err != nil {
		return nil, err
	}
	c, err := sys.dialEtcd(clientAddresses(members)...)
	if err != nil {
		return nil, err
	}
	t, err := newYCSBTarget(sys, c, newRecords(count))
	return []*ycsbTarget{t}, err
}

func startNATSTargets(sys *systemUnderTest, count int) ([]*ycsbTarget, error) {
	c, err := sys.startNATS()
	if err != nil {
		return nil, err
	}
	t, err := newYCSBTarget(sys, c, newRecords(count))
	return []*ycsbTarget{t}, err
}

// sequiturClient implements RecordClient with the Go client.
type sequiturClient struct{ store *client.Store }

func (sys *systemUnderTest) newSequiturClient(reads client.Consistency) (_ RecordClient, err error) {
	c := new(sequiturClient)
	c.store, err = client.New(client.Config{Nodes: sys.cluster.Addresses, Consistency: reads})
	if err == nil {
		sys.onCleanup(c.Close)
	}
	return c, err
}

func (c *sequiturClient) Close() { c.store.Close() }

func (c *sequiturClient) Load(ctx context.Context, records map[string]string) error {
	parts := []client.Part{client.RequireQuorum()}
	for key, value := range records {
		parts = append(parts, client.Put(key, value))
	}
	_, err := c.store.Write(client.WithSession(ctx), parts...)
	return err
}

func (c *sequiturClient) Read(ctx context.Context, key string) (value string, err error) {
	exists, err := c.store.Get(ctx, key, &value)
	if err == nil && !exists {
		err = fmt.Errorf("the key %s does not exist", key)
	}
	return value, err
}

// Write is a command with every setting, because the other stores always wait for a majority.
func (c *sequiturClient) Write(ctx context.Context, key, value string) error {
	return c.store.Put(ctx, key, value, client.RequireQuorum())
}

func (c *sequiturClient) Modify(ctx context.Context, key string, change func(string) (string, error)) error {
	return c.store.Update(ctx, key, func(text json.RawMessage) (any, error) {
		var old string
		if err := json.Unmarshal(text, &old); err != nil {
			return nil, fmt.Errorf("the value of %s is %q: %w", key, text, err)
		}
		return change(old)
	})
}
