// Command nats publishes to a stream whose configuration changes now and then, and reads it with a durable consumer.
package main

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"clients/drive"
)

var js jetstream.JetStream

func main() {
	conn, err := nats.Connect("nats://any:thing@nats1:4222", nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1),
		nats.ReconnectWait(20*time.Millisecond), nats.Timeout(300*time.Millisecond), nats.PingInterval(100*time.Millisecond))
	drive.Expect(err == nil, "%v", err)
	js, err = jetstream.New(conn)
	drive.Expect(err == nil, "%v", err)
	drive.Run(drive.Client{Prepare: prepare, Write: write, Read: read})
}

func stream(description string) jetstream.StreamConfig {
	return jetstream.StreamConfig{Name: "numbers", Subjects: []string{"number"}, Description: description}
}

func prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	if _, err := js.CreateStream(ctx, stream("")); err != nil {
		return err
	}
	_, err := js.CreateConsumer(ctx, "numbers", jetstream.ConsumerConfig{Durable: "reader", MaxAckPending: -1})
	return err
}

func write(ctx context.Context, n int) error {
	ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	if n%drive.Writers == 0 {
		_, err := js.UpdateStream(ctx, stream(strconv.Itoa(n)))
		drive.Expect(!errors.Is(err, jetstream.ErrStreamNotFound), "the stream is lost")
	}
	_, err := js.Publish(ctx, "number", []byte(strconv.Itoa(n)))
	return err
}

func read(ctx context.Context) (found []int, err error) {
	consumer, err := js.Consumer(ctx, "numbers", "reader")
	drive.Expect(err == nil, "the consumer is lost: %v", err)
	batch, err := consumer.Fetch(10000, jetstream.FetchMaxWait(time.Second))
	if err != nil {
		return nil, err
	}
	for m := range batch.Messages() {
		n, _ := strconv.Atoi(string(m.Data()))
		found = append(found, n)
	}
	return found, batch.Error()
}
