// Command etcd runs an unmodified etcd server, or a client that checks that acknowledged writes are not lost.
// The test runs three servers, partitions them, and cuts their power.
//
//	etcd serve SERVERS [unsafe-no-fsync]   (how many there are)
//	etcd count SERVERS
package main

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"

	"github.com/sequitur-kv/sequitur/netsim/program/sim"
)

func main() {
	servers, err := strconv.Atoi(os.Args[2])
	if err == nil && os.Args[1] == "serve" {
		err = serve(servers, len(os.Args) > 3)
	} else if err == nil {
		err = count(servers)
	}
	fmt.Println(err)
	os.Exit(1)
}

// address returns the URL of the server on the named node.
func address(name string, port int) url.URL {
	return url.URL{Scheme: "http", Host: fmt.Sprintf("%s:%d", name, port)}
}

const (
	clientPort = 2379
	peerPort   = 2380
)

func serve(servers int, unsafe bool) error {
	name, err := os.Hostname()
	if err != nil {
		return err
	}
	config := embed.NewConfig()
	config.Name, config.Dir = name, "/data"
	config.ListenClientUrls, config.AdvertiseClientUrls = []url.URL{address("0.0.0.0", clientPort)}, []url.URL{address(name, clientPort)}
	config.ListenPeerUrls, config.AdvertisePeerUrls = []url.URL{address("0.0.0.0", peerPort)}, []url.URL{address(name, peerPort)}
	var members []string
	for i := range servers {
		other := fmt.Sprintf("server%d", i+1)
		at := address(other, peerPort)
		members = append(members, other+"="+at.String())
	}
	config.InitialCluster = strings.Join(members, ",")
	config.QuotaBackendBytes = 8 << 20 // the whole database is memory-mapped
	config.UnsafeNoFsync = unsafe
	config.LogLevel, config.LogOutputs = "error", []string{"stdout"}
	server, err := embed.StartEtcd(config)
	if err != nil {
		return err
	}
	return <-server.Err()
}

// count writes keys one at a time, retrying each write until it is acknowledged, and checks that etcd has at least as
// many keys as it acknowledged. It may have one more, because a write that timed out can still take effect.
func count(servers int) error {
	var endpoints []string
	for i := range servers {
		endpoints = append(endpoints, fmt.Sprintf("server%d:%d", i+1, clientPort))
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: time.Second, Logger: zap.NewNop()})
	if err != nil {
		return err
	}
	acknowledged, begin := int64(0), time.Now()
	for {
		_, err := within(func(ctx context.Context) (*clientv3.PutResponse, error) {
			return client.Put(ctx, "key"+strconv.FormatInt(acknowledged, 10), "")
		})
		if err == nil {
			acknowledged++
			if time.Since(begin) > 22*time.Second {
				sim.Reached("serves.again")
			}
		}
		found, err := within(func(ctx context.Context) (*clientv3.GetResponse, error) {
			return client.Get(ctx, "key", clientv3.WithPrefix(), clientv3.WithCountOnly())
		})
		if err == nil {
			sim.Always(found.Count >= acknowledged, "acknowledged", "%d keys were acknowledged, and %d are there", acknowledged, found.Count)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func within[T any](do func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return do(ctx)
}
