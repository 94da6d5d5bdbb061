package main

import (
	"context"
	"fmt"
	"net"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/sequitur-kv/sequitur/internal/tools/bench/suite"
)

// etcdWatch implements suite.KeyWatch with one watcher for each key, all on one gRPC stream. It avoids etcd's client,
// which would create them one at a time, and take more of the processors that it shares with the servers.
type etcdWatch struct {
	keys []string
	next int64 // the revision from which it resumes; 0 at first
}

func watchEtcd(keys []string) suite.KeyWatch { return &etcdWatch{keys: keys} }

func (w *etcdWatch) Follow(conn net.Conn, started func(), changed func([]byte)) error {
	const bufferBytes = 4 << 10 // as in the client for Sequitur
	channel, err := grpc.NewClient("passthrough:///etcd",
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return conn, nil }),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithReadBufferSize(bufferBytes),
		grpc.WithWriteBufferSize(bufferBytes))
	if err != nil {
		return err
	}
	defer func() { _ = channel.Close() }() // it fails only if called twice
	stream, err := pb.NewWatchClient(channel).Watch(context.Background())
	if err != nil {
		return err
	}
	go createWatchers(stream, w.keys, w.next)
	for pending := len(w.keys); ; {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if response.Canceled {
			return fmt.Errorf("etcd has canceled a watch: %s", response.CancelReason)
		}
		w.next = response.Header.Revision + 1 // the benchmark disconnects only watches that are up to date
		for _, event := range response.Events {
			changed(event.Kv.Key)
		}
		if response.Created {
			pending--
		}
		if response.Created && pending == 0 {
			started()
		}
	}
}

func createWatchers(stream pb.Watch_WatchClient, keys []string, revision int64) {
	for _, key := range keys {
		create := &pb.WatchCreateRequest{Key: []byte(key), StartRevision: revision}
		if stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}) != nil {
			return // Recv reports the error
		}
	}
}
