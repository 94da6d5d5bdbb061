//go:build ignore

// An auto-created topic is gone after a crash, with all records that were acknowledged.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx := context.Background()
	cluster := must(kfake.NewCluster(kfake.NumBrokers(1), kfake.DataDir("data"), kfake.SyncWrites(),
		kfake.AllowAutoTopicCreation(), kfake.DefaultNumPartitions(1), kfake.SeedTopics(1, "seeded")))
	client := must(kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.AllowAutoTopicCreation()))
	topics := []string{"seeded", "auto"}

	if os.Args[1] == "produce" {
		for _, topic := range topics {
			err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("v")}).FirstErr()
			fmt.Printf("produce to %s: %v\n", topic, err)
		}
		return // the process ends without cluster.Close
	}

	offsets := must(kadm.NewClient(client).ListEndOffsets(ctx))
	for _, topic := range topics {
		if end, ok := offsets.Lookup(topic, 0); ok {
			fmt.Printf("%s: end offset %d\n", topic, end.Offset)
		} else {
			fmt.Printf("%s: no such topic\n", topic)
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
