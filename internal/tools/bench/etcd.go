package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// etcdClient is a client of one etcd member, using the native gRPC API. Field numbers come from etcdserverpb/rpc.proto
// and mvccpb/kv.proto; trailing comments give the field names.
type etcdClient struct{ *grpcConn }

// startEtcd starts an etcd cluster with default settings. The first member returned is the leader, and
// sys.processes has the same order.
func (sys *systemUnderTest) startEtcd() (members []etcdClient, err error) {
	all, err := newEtcdAddresses(replicas)
	if err != nil {
		return nil, err
	}
	return sys.startEtcdAt(all)
}

// etcdAddresses holds the addresses of one etcd member.
type etcdAddresses struct{ client, listen, advertised string }

func newEtcdAddresses(members int) (all []etcdAddresses, err error) {
	addresses, err := freeAddresses(2 * members)
	for pair := range slices.Chunk(addresses, 2) {
		all = append(all, etcdAddresses{pair[0], pair[1], pair[1]})
	}
	return all, err
}

func (a etcdAddresses) name() string { return strings.ReplaceAll(a.client, ":", "-") }

// startEtcdMember starts the process of all[i]. state is "new", or "existing" for a member that joins.
func (sys *systemUnderTest) startEtcdMember(all []etcdAddresses, i int, state string) error {
	var cluster []string
	for _, a := range all {
		cluster = append(cluster, fmt.Sprintf("%s=http://%s", a.name(), a.advertised))
	}
	a := all[i]
	return sys.startProcess(competitorForColumn(colEtcd).program, "--name", a.name(), "--initial-cluster", strings.Join(cluster, ","),
		"--initial-cluster-state", state, "--listen-client-urls", "http://"+a.client, "--advertise-client-urls", "http://"+a.client,
		"--listen-peer-urls", "http://"+a.listen, "--initial-advertise-peer-urls", "http://"+a.advertised, "--logger", "zap", "--log-level", "error")
}

// connectToEtcd waits until a member listens.
func (sys *systemUnderTest) connectToEtcd(address string) (member etcdClient, err error) {
	_, err = pollUntil(startTimeout, "etcd is not listening", func() (bool, error) {
		c, err := sys.connect(address)
		if err == nil {
			member = etcdClient{newGRPCConn(c.conn)}
		}
		return err == nil, sys.ctx.Err()
	})
	return member, err
}

// startEtcdAt is startEtcd with given addresses.
func (sys *systemUnderTest) startEtcdAt(all []etcdAddresses) (members []etcdClient, err error) {
	for i := range all {
		if err := sys.startEtcdMember(all, i, "new"); err != nil {
			return nil, err
		}
	}
	members = make([]etcdClient, len(all))
	for i, a := range all {
		if members[i], err = sys.connectToEtcd(a.client); err != nil {
			return nil, err
		}
	}
	_, err = pollUntil(startTimeout, "etcd has no leader", func() (bool, error) {
		if slices.ContainsFunc(members, func(m etcdClient) bool { return m.put("ready", "") != nil }) {
			return false, sys.ctx.Err()
		}
		leader := slices.IndexFunc(members, etcdClient.isLeader)
		if leader > 0 {
			members[0], members[leader] = members[leader], members[0]
			sys.processes[0], sys.processes[leader] = sys.processes[leader], sys.processes[0]
		}
		return leader >= 0, nil
	})
	return members, err
}

func (m etcdClient) isLeader() bool {
	status, err := m.callUnary("/etcdserverpb.Maintenance/Status", nil)
	return err == nil && status.varintField(4) == status.bytesField(1).varintField(2) // leader, header.member_id
}

// etcdValue is a key's value, with the revision that wrote it.
type etcdValue struct {
	value    string
	revision uint64
}

func parseEtcdRangeResponse(rangeResponse protoMessage) etcdValue {
	kv := rangeResponse.bytesField(2)                             // kvs
	return etcdValue{string(kv.bytesField(5)), kv.varintField(3)} // value, mod_revision
}

func etcdRangeRequest(key string) protoMessage {
	return protoMessage{}.appendBytesField(1, []byte(key))
}

func etcdPutRequest(key, value string) protoMessage {
	return protoMessage{}.appendBytesField(1, []byte(key)).appendBytesField(2, []byte(value))
}

// get reads a key. If serializable is true, the etcd member serves the read without contacting the other members.
func (m etcdClient) get(key string, serializable bool) (etcdValue, error) {
	request := etcdRangeRequest(key)
	if serializable {
		request = request.appendVarintField(7, 1)
	}
	response, err := m.callUnary("/etcdserverpb.KV/Range", request)
	return parseEtcdRangeResponse(response), err
}

func (m etcdClient) put(key, value string) error {
	_, err := m.callUnary("/etcdserverpb.KV/Put", etcdPutRequest(key, value))
	return err
}

// addMember adds a member that has not started yet.
func (m etcdClient) addMember(a etcdAddresses) error {
	_, err := m.callUnary("/etcdserverpb.Cluster/MemberAdd", protoMessage{}.appendBytesField(1, []byte("http://"+a.advertised))) // peerURLs
	return err
}

// compareAndSwap writes value if the key is still at revision. It returns the key's resulting state.
func (m etcdClient) compareAndSwap(key string, revision uint64, value string) (now etcdValue, swapped bool, err error) {
	compare := protoMessage{}.appendVarintField(2, 2).appendBytesField(3, []byte(key)).appendVarintField(6, revision) // target MOD, key, mod_revision
	success := protoMessage{}.appendBytesField(2, etcdPutRequest(key, value))                                         // request_put
	failure := protoMessage{}.appendBytesField(1, etcdRangeRequest(key))                                              // request_range
	response, err := m.callUnary("/etcdserverpb.KV/Txn", protoMessage{}.appendBytesField(1, compare).appendBytesField(2, success).appendBytesField(3, failure))
	if response.varintField(2) == 1 { // succeeded
		return etcdValue{value, response.bytesField(1).varintField(3)}, true, err // header.revision
	}
	return parseEtcdRangeResponse(response.bytesField(3).bytesField(1)), false, err // responses, response_range
}

// etcdCounter is a counter in etcd.
type etcdCounter struct {
	member etcdClient
	key    string
	known  etcdValue
}

func (c *etcdCounter) create() error { return c.member.put(c.key, "0") }

func (c *etcdCounter) read(latest bool) (n int, err error) {
	if c.known, err = c.member.get(c.key, !latest); err != nil {
		return 0, err
	}
	return strconv.Atoi(c.known.value)
}

func (c *etcdCounter) increment() (swapped bool, err error) {
	n, err := strconv.Atoi(c.known.value)
	if err != nil {
		return false, err
	}
	c.known, swapped, err = c.member.compareAndSwap(c.key, c.known.revision, strconv.Itoa(n+1))
	return swapped, err
}

// startEtcdWatch starts an etcd cluster, and returns a writer connected to the leader and a watcher connected to a
// follower.
func startEtcdWatch(sys *systemUnderTest) (writerAndWatcher, error) {
	members, err := sys.startEtcd()
	if err != nil {
		return writerAndWatcher{}, err
	}
	create := protoMessage{}.appendBytesField(1, []byte(watchedPrefix)).appendBytesField(2, []byte(watchedPrefix+"\xff")) // key, range_end
	stream := members[1].openStream("/etcdserverpb.Watch/Watch", protoMessage{}.appendBytesField(1, create), false)
	if first, err := stream.receive(time.After(requestTimeout)); first.varintField(3) != 1 { // created
		return writerAndWatcher{}, errors.Join(errors.New("etcd did not create the watch"), err)
	}
	return writerAndWatcher{
		write: func(key string) error { return members[0].put(key, plainValue) },
		event: func() ([]byte, error) { return stream.receive(nil) },
	}, nil
}
