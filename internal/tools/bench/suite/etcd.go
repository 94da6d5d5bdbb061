package suite

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// EtcdMember configures one member of an etcd cluster.
type EtcdMember struct {
	Name, Dir                  string
	ClientAddress, PeerAddress string
	AdvertisedPeerAddress      string // differs from PeerAddress behind a relay
	InitialCluster             string // as in etcd's flag --initial-cluster
	Joins                      bool   // the cluster is already running
	SavesMemory                bool   // keep fewer log entries and uncommitted pages in memory
}

// EtcdClient is etcd's Go client. Its method Read is linearizable.
type EtcdClient interface {
	RecordClient
	// Get reads a key that exists. If serializable is true, a member serves the read without contacting the others.
	Get(ctx context.Context, key string, serializable bool) (EtcdValue, error)
	// CompareAndSwap writes value if the key is still at revision. It returns the key's resulting state.
	CompareAndSwap(ctx context.Context, key string, revision int64, value string) (now EtcdValue, swapped bool, err error)
	// IsLeader reports whether the client's first member is the leader.
	IsLeader(ctx context.Context) bool
	// AddMember adds a member that has not started yet.
	AddMember(ctx context.Context, peerAddress string) error
	// Watch watches a prefix until ctx ends. next blocks for an event, and returns its keys, concatenated.
	Watch(ctx context.Context, prefix string) (next func() ([]byte, error), err error)
	// NewMutex returns a mutex with a lease of its own.
	NewMutex(key string, ttlSeconds int) (EtcdMutex, error)
}

// EtcdValue is a key's value, with the revision that wrote it.
type EtcdValue struct {
	Value    string
	Revision int64
}

// EtcdMutex is the mutex of etcd's package concurrency. Both methods may be retried after an error.
type EtcdMutex interface {
	Lock(context.Context) error
	Unlock(context.Context) error
}

// etcdConnection is a client of one member.
type etcdConnection struct {
	EtcdClient
	address string
	ctx     context.Context // ends with the benchmark
}

// startEtcd starts a cluster. The first member returned is the leader, and sys.processes has the same order.
func (sys *systemUnderTest) startEtcd() ([]etcdConnection, error) {
	all, err := sys.newEtcdMembers()
	if err != nil {
		return nil, err
	}
	return sys.startEtcdMembers(all)
}

func (sys *systemUnderTest) newEtcdMembers() (all []EtcdMember, err error) {
	addresses, err := sys.reserveAddresses(2 * replicas)
	for pair := range slices.Chunk(addresses, 2) {
		name := fmt.Sprint("etcd-", len(all))
		all = append(all, EtcdMember{
			Name:                  name,
			Dir:                   filepath.Join(sys.scratch, name),
			ClientAddress:         pair[0],
			PeerAddress:           pair[1],
			AdvertisedPeerAddress: pair[1],
		})
	}
	return all, err
}

// startEtcdMember starts the process of all[i].
func (sys *systemUnderTest) startEtcdMember(all []EtcdMember, i int) error {
	var cluster []string
	for _, m := range all {
		cluster = append(cluster, m.Name+"=http://"+m.AdvertisedPeerAddress)
	}
	member := all[i]
	member.InitialCluster = strings.Join(cluster, ",")
	return sys.startPeerServer(etcdCommand, member)
}

// startEtcdMembers is startEtcd with given members.
func (sys *systemUnderTest) startEtcdMembers(all []EtcdMember) (members []etcdConnection, err error) {
	for i := range all {
		if err := sys.startEtcdMember(all, i); err != nil {
			return nil, err
		}
	}
	members = make([]etcdConnection, len(all))
	for i, m := range all {
		if members[i], err = sys.connectToEtcd(m.ClientAddress); err != nil {
			return nil, err
		}
	}
	return members, waitUntilNil(sys.ctx, func() error {
		leader := -1
		for i, m := range members {
			if err := m.put("ready", plainValue); err != nil {
				return err
			}
			if m.IsLeader(m.ctx) {
				leader = i
			}
		}
		if leader < 0 {
			return errors.New("etcd has no leader")
		}
		members[0], members[leader] = members[leader], members[0]
		sys.processes[0], sys.processes[leader] = sys.processes[leader], sys.processes[0]
		return nil
	})
}

// connectToEtcd first waits until the member listens, because gRPC backs off for a second after a refused connection.
func (sys *systemUnderTest) connectToEtcd(address string) (etcdConnection, error) {
	if err := waitUntilNil(sys.ctx, func() error {
		c, err := connect(address, nil)
		if err == nil {
			c.conn.Close()
		}
		return err
	}); err != nil {
		return etcdConnection{}, err
	}
	client, err := sys.dialEtcd(address)
	return etcdConnection{client, address, sys.ctx}, err
}

// dialEtcd returns a client that uses the given members in turn, and is closed when the benchmark ends.
func (sys *systemUnderTest) dialEtcd(addresses ...string) (EtcdClient, error) {
	client, err := sys.peers.DialEtcd(addresses...)
	if err == nil {
		sys.onCleanup(client.Close)
	}
	return client, err
}

func clientAddresses(members []etcdConnection) (addresses []string) {
	for _, m := range members {
		addresses = append(addresses, m.address)
	}
	return addresses
}

// requestContext returns a context that is canceled after requestTimeout. It has no deadline, which would be sent with
// the request and cost the server a timer.
func (m etcdConnection) requestContext() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(m.ctx)
	timer := time.AfterFunc(requestTimeout, cancel)
	return ctx, func() {
		timer.Stop()
		cancel()
	}
}

func (m etcdConnection) get(key string, serializable bool) (EtcdValue, error) {
	ctx, cancel := m.requestContext()
	defer cancel()
	return m.Get(ctx, key, serializable)
}

func (m etcdConnection) put(key, value string) error {
	ctx, cancel := m.requestContext()
	defer cancel()
	return m.Write(ctx, key, value)
}

// etcdCounter is a counter in etcd.
type etcdCounter struct {
	member etcdConnection
	key    string
	known  EtcdValue
}

func (c *etcdCounter) create() error { return c.member.put(c.key, "0") }

func (c *etcdCounter) read(latest bool) (n int, err error) {
	if c.known, err = c.member.get(c.key, !latest); err != nil {
		return 0, err
	}
	return strconv.Atoi(c.known.Value)
}

func (c *etcdCounter) increment() (swapped bool, err error) {
	n, err := strconv.Atoi(c.known.Value)
	if err != nil {
		return false, err
	}
	ctx, cancel := c.member.requestContext()
	defer cancel()
	c.known, swapped, err = c.member.CompareAndSwap(ctx, c.key, c.known.Revision, strconv.Itoa(n+1))
	return swapped, err
}

// startEtcdWatch starts an etcd cluster, and returns a writer connected to the leader and a watcher connected to a
// follower.
func startEtcdWatch(sys *systemUnderTest) (writerAndWatcher, error) {
	members, err := sys.startEtcd()
	if err != nil {
		return writerAndWatcher{}, err
	}
	next, err := members[1].Watch(sys.ctx, watchedPrefix)
	return writerAndWatcher{write: func(key string) error { return members[0].put(key, plainValue) }, event: next}, err
}
