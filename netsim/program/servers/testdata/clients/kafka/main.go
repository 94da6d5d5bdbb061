// Command kafka writes with an idempotent producer and with transactions, and commits offsets.
package main

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"clients/drive"
)

var (
	producer     = connect()
	transactions *kgo.Client
	committed    int64
)

func connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers("kafka1:9092"),
		kgo.SASL(plain.Auth{User: "any", Pass: "thing"}.AsMechanism()),
		kgo.ProducerLinger(0), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.DialTimeout(300*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }))...)
	drive.Expect(err == nil, "%v", err)
	return client
}

func record(topic string, n int) *kgo.Record {
	return &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(n))}
}

func main() {
	drive.Run(drive.Client{Prepare: prepare, Write: write, Read: read})
}

// prepare creates one topic for a cluster of three brokers. The others are created on demand.
func prepare(ctx context.Context) error {
	created, err := kadm.NewClient(producer).CreateTopics(ctx, 1, 3, nil, "left")
	if err == nil && created.Error() != nil {
		drive.Expect(errors.Is(created.Error(), kerr.TopicAlreadyExists), "%v", created.Error())
	}
	return err
}

func write(ctx context.Context, n int) error {
	if n%drive.Writers == 0 {
		return transact(ctx, n)
	}
	if err := producer.ProduceSync(ctx, record("plain", n)).FirstErr(); err != nil || n%drive.Writers == 1 {
		return err
	}
	var offsets kadm.Offsets
	offsets.AddOffset("plain", 0, int64(n), -1)
	err := kadm.NewClient(producer).CommitAllOffsets(ctx, "group", offsets)
	if err == nil {
		committed = int64(n)
	}
	return err
}

func transact(ctx context.Context, n int) (err error) {
	if transactions == nil {
		transactions = connect(kgo.TransactionalID("pairs"))
	}
	defer func() {
		if err != nil {
			transactions.Close()
			transactions = nil
		}
	}()
	if err := transactions.BeginTransaction(); err != nil {
		return err
	}
	if err := transactions.ProduceSync(ctx, record("left", n), record("right", n)).FirstErr(); err != nil {
		return err
	}
	aborts := n%5 == 4
	if err := transactions.EndTransaction(ctx, kgo.TransactionEndTry(!aborts)); err != nil || !aborts {
		return err
	}
	return errors.New("aborted")
}

// last is the number that ends each topic.
const last = -1

func read(ctx context.Context) ([]int, error) {
	if err := errors.Join(transact(ctx, last), producer.ProduceSync(ctx, record("plain", last)).FirstErr()); err != nil {
		return nil, err
	}
	consumer := connect(kgo.ConsumeTopics("plain", "left", "right"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer consumer.Close()
	found, ended := map[string][]int{}, map[string]bool{}
	for len(ended) < 3 {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for _, r := range fetches.Records() {
			if n, _ := strconv.Atoi(string(r.Value)); n == last {
				ended[r.Topic] = true
			} else {
				found[r.Topic] = append(found[r.Topic], n)
			}
		}
	}
	drive.Expect(slices.Equal(found["left"], found["right"]), "a transaction is torn: %v and %v", found["left"], found["right"])
	drive.Expect(!slices.ContainsFunc(found["left"], func(n int) bool { return n%5 == 4 }), "an aborted transaction is there")
	offsets, err := kadm.NewClient(producer).FetchOffsets(ctx, "group")
	offset, _ := offsets.Lookup("plain", 0)
	drive.Expect(err != nil || offset.At >= committed, "the offset %d is lost", committed)
	return append(found["plain"], found["left"]...), err
}
