package main

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sequitur-kv/sequitur/internal/tools/bench/suite"
)

const bucket = "bench"

func serveNATS(n suite.NATSServer) (err error) {
	options := &server.Options{
		ServerName: n.Name, NoLog: true, NoSigs: true,
		JetStream: true, StoreDir: n.Dir, SyncAlways: true,
		Cluster: server.ClusterOpts{Name: "bench"},
		Routes:  server.RoutesFromStr("nats://" + strings.Join(n.Routes, ",nats://")),
	}
	if options.Host, options.Port, err = splitAddress(n.ClientAddress); err != nil {
		return err
	}
	if options.Cluster.Host, options.Cluster.Port, err = splitAddress(n.RouteAddress); err != nil {
		return err
	}
	s, err := server.NewServer(options)
	if err != nil {
		return err
	}
	s.Start()
	s.WaitForShutdown()
	return errors.New("the NATS server has shut down")
}

func splitAddress(address string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(address)
	if err == nil {
		port, err = strconv.Atoi(text)
	}
	return host, port, err
}

// natsClient implements suite.RecordClient. Like etcd's client, it has one connection to each server, and uses them in
// turn.
type natsClient struct {
	connections []natsConnection
	calls       atomic.Uint32
}

type natsConnection struct {
	stream jetstream.JetStream
	bucket jetstream.KeyValue
}

func dialNATS(ctx context.Context, addresses ...string) (suite.RecordClient, error) {
	c := new(natsClient)
	for _, address := range addresses {
		connection, err := openBucket(ctx, address, len(addresses))
		if err != nil {
			c.Close()
			return nil, err
		}
		c.connections = append(c.connections, connection)
	}
	return c, nil
}

// openBucket connects to a server, and creates the bucket unless it exists.
func openBucket(ctx context.Context, address string, replicas int) (c natsConnection, err error) {
	conn, err := nats.Connect(address)
	if err != nil {
		return c, err
	}
	if c.stream, err = jetstream.New(conn); err == nil {
		c.bucket, err = c.stream.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: bucket, Replicas: replicas, Storage: jetstream.FileStorage})
	}
	if err != nil {
		conn.Close()
	}
	return c, err
}

func (c *natsClient) next() natsConnection {
	return c.connections[c.calls.Add(1)%uint32(len(c.connections))]
}

func (c *natsClient) Close() {
	for _, connection := range c.connections {
		connection.stream.Conn().Close()
	}
}

// Load publishes to the bucket's stream without waiting for each acknowledgment, because a bucket has no batches.
func (c *natsClient) Load(ctx context.Context, records map[string]string) error {
	stream := c.next().stream
	var pending []jetstream.PubAckFuture
	for key, value := range records {
		ack, err := stream.PublishAsync("$KV."+bucket+"."+key, []byte(value))
		if err != nil {
			return err
		}
		pending = append(pending, ack)
	}
	for _, ack := range pending {
		select {
		case <-ack.Ok():
		case err := <-ack.Err():
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// get reads a key that has been written. Any replica may respond, so it asks again if that replica lacks the key.
func (c *natsClient) get(ctx context.Context, key string) (jetstream.KeyValueEntry, error) {
	for {
		entry, err := c.next().bucket.Get(ctx, key)
		if !errors.Is(err, jetstream.ErrKeyNotFound) || ctx.Err() != nil {
			return entry, err
		}
	}
}

func (c *natsClient) Read(ctx context.Context, key string) (string, error) {
	entry, err := c.get(ctx, key)
	if err != nil {
		return "", err
	}
	return string(entry.Value()), nil
}

func (c *natsClient) Write(ctx context.Context, key, value string) error {
	_, err := c.next().bucket.Put(ctx, key, []byte(value))
	return err
}

func (c *natsClient) Modify(ctx context.Context, key string, change func(string) (string, error)) error {
	for {
		entry, err := c.get(ctx, key)
		if err != nil {
			return err
		}
		value, err := change(string(entry.Value()))
		if err != nil {
			return err
		}
		if _, err = c.next().bucket.Update(ctx, key, []byte(value), entry.Revision()); !errors.Is(err, jetstream.ErrKeyRevisionMismatch) {
			return err
		}
	}
}
