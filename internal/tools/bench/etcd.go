package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// etcd is a client of one etcd member, using the native gRPC API. Field numbers come from etcdserverpb/rpc.proto and
// mvccpb/kv.proto; trailing comments give the field names.
type etcd struct{ *channel }

// startEtcd starts an etcd cluster with default settings. The first member returned is the leader.
func (e *system) startEtcd() (members []etcd, err error) {
	addresses, err := freeAddresses(2 * replicas)
	if err != nil {
		return nil, err
	}
	clients, peers := addresses[:replicas], addresses[replicas:]
	var cluster []string
	for i, peer := range peers {
		cluster = append(cluster, fmt.Sprintf("n%d=http://%s", i, peer))
	}
	for i := range replicas {
		client, peer := "http://"+clients[i], "http://"+peers[i]
		if err := e.startProcess(competitorOf(colEtcd).program, "--name", fmt.Sprintf("n%d", i), "--initial-cluster", strings.Join(cluster, ","),
			"--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--logger", "zap", "--log-level", "error"); err != nil {
			return nil, err
		}
	}
	for _, address := range clients {
		if _, err := pollUntil(startTimeout, "etcd is not listening", func() (bool, error) {
			c, err := e.connect(address)
			if err == nil {
				members = append(members, etcd{newChannel(c.conn)})
			}
			return err == nil, e.ctx.Err()
		}); err != nil {
			return nil, err
		}
	}
	_, err = pollUntil(startTimeout, "etcd has no leader", func() (bool, error) {
		if slices.ContainsFunc(members, func(m etcd) bool { return m.put("ready", "") != nil }) {
			return false, e.ctx.Err()
		}
		leader := slices.IndexFunc(members, etcd.leads)
		if leader > 0 {
			members[0], members[leader] = members[leader], members[0]
		}
		return leader >= 0, nil
	})
	return members, err
}

func (m etcd) leads() bool {
	status, err := m.call("/etcdserverpb.Maintenance/Status", nil)
	return err == nil && status.number(4) == status.bytes(1).number(2) // leader, header.member_id
}

// keyValue is a key's value, with the revision that wrote it.
type keyValue struct {
	value    string
	revision uint64
}

func keyValueOf(rangeResponse message) keyValue {
	kv := rangeResponse.bytes(2)                       // kvs
	return keyValue{string(kv.bytes(5)), kv.number(3)} // value, mod_revision
}

func rangeRequest(key string) message { return message{}.withBytes(1, []byte(key)) }

func putRequest(key, value string) message {
	return message{}.withBytes(1, []byte(key)).withBytes(2, []byte(value))
}

// get reads a key. The member serves a serializable read without contacting the others.
func (m etcd) get(key string, serializable bool) (keyValue, error) {
	request := rangeRequest(key)
	if serializable {
		request = request.withNumber(7, 1)
	}
	response, err := m.call("/etcdserverpb.KV/Range", request)
	return keyValueOf(response), err
}

func (m etcd) put(key, value string) error {
	_, err := m.call("/etcdserverpb.KV/Put", putRequest(key, value))
	return err
}

// swap writes value if the key is still at revision. It returns the key's resulting state.
func (m etcd) swap(key string, revision uint64, value string) (now keyValue, swapped bool, err error) {
	compare := message{}.withNumber(2, 2).withBytes(3, []byte(key)).withNumber(6, revision) // target MOD, key, mod_revision
	success := message{}.withBytes(2, putRequest(key, value))                               // request_put
	failure := message{}.withBytes(1, rangeRequest(key))                                    // request_range
	response, err := m.call("/etcdserverpb.KV/Txn", message{}.withBytes(1, compare).withBytes(2, success).withBytes(3, failure))
	if response.number(2) == 1 { // succeeded
		return keyValue{value, response.bytes(1).number(3)}, true, err // header.revision
	}
	return keyValueOf(response.bytes(3).bytes(1)), false, err // responses, response_range
}

// etcdCounter is a counter in etcd.
type etcdCounter struct {
	member etcd
	key    string
	known  keyValue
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
	c.known, swapped, err = c.member.swap(c.key, c.known.revision, strconv.Itoa(n+1))
	return swapped, err
}

// watchEtcd writes to the leader and watches a follower.
func watchEtcd(e *system) (watchPair, error) {
	members, err := e.startEtcd()
	if err != nil {
		return watchPair{}, err
	}
	create := message{}.withBytes(1, []byte(watchedPrefix)).withBytes(2, []byte(watchedPrefix+"\xff")) // key, range_end
	stream := members[1].open("/etcdserverpb.Watch/Watch", message{}.withBytes(1, create), false)
	if first, err := stream.receive(time.After(requestTimeout)); first.number(3) != 1 { // created
		return watchPair{}, errors.Join(errors.New("etcd did not create the watch"), err)
	}
	return watchPair{
		write: func(key string) error { return members[0].put(key, plainValue) },
		event: func() ([]byte, error) { return stream.receive(nil) },
	}, nil
}
