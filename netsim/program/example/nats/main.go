// Command nats runs an unmodified NATS server with JetStream, or a publisher that checks that acknowledged messages
// are not lost. The test cuts the server's power.
//
//	nats serve [-sync-always]
//	nats publish
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sequitur-kv/sequitur/netsim/program/sim"
)

func main() {
	role := os.Args[1]
	always := flag.Bool("sync-always", false, "sync each message before it is acknowledged")
	if err := flag.CommandLine.Parse(os.Args[2:]); err != nil {
		panic(err)
	}
	if role == "serve" {
		serve(*always)
		return
	}
	publish()
}

func serve(always bool) {
	s, err := server.NewServer(&server.Options{Host: "0.0.0.0", Port: 4222, JetStream: true, StoreDir: "/data", SyncAlways: always, NoSigs: true, NoLog: true})
	if err != nil {
		panic(err)
	}
	s.Start()
	s.WaitForShutdown()
}

// publish publishes ten messages per second. The server assigns a sequence number to each message that it stores, so a
// number that does not increase shows that the server has lost acknowledged messages.
func publish() {
	last := uint64(0)
	for {
		number, err := one(last)
		if err != nil {
			fmt.Println(err)
		} else {
			sim.Always(number > last, "acknowledged", "message %d was acknowledged, and the next one gets the number %d", last, number)
			last = number
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// connection is the JetStream client. It is created for the first message, and reconnects automatically.
var connection jetstream.JetStream

// one publishes one message. It creates the stream only for the first message, as recreating it would hide its loss.
func one(last uint64) (uint64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
	defer cancel()
	if connection == nil {
		c, err := nats.Connect("nats://server1:4222", nats.MaxReconnects(-1), nats.ReconnectWait(100*time.Millisecond))
		if err != nil {
			return 0, err
		}
		if connection, err = jetstream.New(c); err != nil {
			return 0, err
		}
	}
	_, err := connection.Stream(ctx, "events")
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		sim.Always(last == 0, "stream", "message %d was acknowledged, and its stream is gone", last)
		_, err = connection.CreateStream(ctx, jetstream.StreamConfig{Name: "events", Subjects: []string{"events.*"}})
	}
	if err != nil {
		return 0, err
	}
	kept, err := connection.Publish(ctx, "events.one", []byte("happened"))
	if err != nil {
		return 0, err
	}
	return kept.Sequence, nil
}
