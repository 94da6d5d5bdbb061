package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"

	"github.com/sequitur-kv/sequitur/internal/tools/bench/suite"
)

// etcdQuota replaces the default of 2 GiB, because the benchmarks never compact the history.
const etcdQuota = 8 << 30

func serveEtcd(m suite.EtcdMember) error {
	urls := func(address string) []url.URL { return []url.URL{{Scheme: "http", Host: address}} }
	config := embed.NewConfig()
	config.Name = m.Name
	config.Dir = m.Dir
	config.InitialCluster = m.InitialCluster
	config.ListenClientUrls = urls(m.ClientAddress)
	config.AdvertiseClientUrls = urls(m.ClientAddress)
	config.ListenPeerUrls = urls(m.PeerAddress)
	config.AdvertisePeerUrls = urls(m.AdvertisedPeerAddress)
	config.QuotaBackendBytes = etcdQuota
	config.LogLevel = "panic"
	if m.SavesMemory {
		config.SnapshotCount = 1000
		config.SnapshotCatchUpEntries = 500
		config.BackendBatchLimit = 500
	}
	if m.Joins {
		config.ClusterState = embed.ClusterStateFlagExisting
	}
	member, err := embed.StartEtcd(config)
	if err != nil {
		return err
	}
	return <-member.Err()
}

// etcdClient implements suite.EtcdClient.
type etcdClient struct{ client *clientv3.Client }

func dialEtcd(addresses ...string) (suite.EtcdClient, error) {
	client, err := clientv3.New(clientv3.Config{Endpoints: addresses, Logger: zap.NewNop()})
	return etcdClient{client}, err
}

func (c etcdClient) Close() { _ = c.client.Close() } // the error is that of the canceled context

func (c etcdClient) Load(ctx context.Context, records map[string]string) error {
	var puts []clientv3.Op
	for key, value := range records {
		puts = append(puts, clientv3.OpPut(key, value))
	}
	_, err := c.client.Txn(ctx).Then(puts...).Commit()
	return err
}

func (c etcdClient) Read(ctx context.Context, key string) (string, error) {
	v, err := c.Get(ctx, key, false)
	return v.Value, err
}

func (c etcdClient) Write(ctx context.Context, key, value string) error {
	_, err := c.client.Put(ctx, key, value)
	return err
}

func (c etcdClient) Modify(ctx context.Context, key string, change func(string) (string, error)) error {
	v, err := c.Get(ctx, key, false)
	for swapped := false; err == nil && !swapped; {
		var next string
		if next, err = change(v.Value); err == nil {
			v, swapped, err = c.CompareAndSwap(ctx, key, v.Revision, next)
		}
	}
	return err
}

func (c etcdClient) Get(ctx context.Context, key string, serializable bool) (suite.EtcdValue, error) {
	var options []clientv3.OpOption
	if serializable {
		options = append(options, clientv3.WithSerializable())
	}
	response, err := c.client.Get(ctx, key, options...)
	if err != nil {
		return suite.EtcdValue{}, err
	}
	return onlyValue(key, response)
}

func onlyValue(key string, response *clientv3.GetResponse) (suite.EtcdValue, error) {
	if len(response.Kvs) == 0 {
		return suite.EtcdValue{}, fmt.Errorf("the key %s does not exist", key)
	}
	return suite.EtcdValue{Value: string(response.Kvs[0].Value), Revision: response.Kvs[0].ModRevision}, nil
}

func (c etcdClient) CompareAndSwap(ctx context.Context, key string, revision int64, value string) (suite.EtcdValue, bool, error) {
	unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revision)
	response, err := c.client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, value)).Else(clientv3.OpGet(key)).Commit()
	if err != nil {
		return suite.EtcdValue{}, false, err
	}
	if response.Succeeded {
		return suite.EtcdValue{Value: value, Revision: response.Header.Revision}, true, nil
	}
	current, err := onlyValue(key, (*clientv3.GetResponse)(response.Responses[0].GetResponseRange()))
	return current, false, err
}

func (c etcdClient) IsLeader(ctx context.Context) bool {
	status, err := c.client.Status(ctx, c.client.Endpoints()[0])
	return err == nil && status.Leader == status.Header.MemberId
}

func (c etcdClient) AddMember(ctx context.Context, peerAddress string) error {
	_, err := c.client.MemberAdd(ctx, []string{"http://" + peerAddress})
	return err
}

func (c etcdClient) Watch(ctx context.Context, prefix string) (func() ([]byte, error), error) {
	responses := c.client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	next := func() (keys []byte, err error) {
		response, open := <-responses
		if !open {
			return nil, cmp.Or(ctx.Err(), errors.New("etcd has ended the watch"))
		}
		for _, event := range response.Events {
			keys = append(keys, event.Kv.Key...)
		}
		return keys, response.Err()
	}
	_, err := next() // the notice that the watch was created
	return next, err
}

func (c etcdClient) NewMutex(key string, ttlSeconds int) (suite.EtcdMutex, error) {
	session, err := concurrency.NewSession(c.client, concurrency.WithTTL(ttlSeconds))
	if err != nil {
		return nil, err
	}
	return concurrency.NewMutex(session, key), nil
}
