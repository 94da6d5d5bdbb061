//go:build ignore

// A Put that fails, since the bucket is full, destroys the object that it was to replace.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func main() {
	dir := must(os.MkdirTemp("", "show"))
	defer os.RemoveAll(dir)
	srv := must(server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: dir,
	}))
	srv.Start()
	defer srv.Shutdown()
	srv.ReadyForConnections(time.Minute)

	ctx := context.Background()
	js := must(jetstream.New(must(nats.Connect(srv.ClientURL()))))
	store := must(js.CreateObjectStore(ctx, jetstream.ObjectStoreConfig{Bucket: "B", MaxBytes: 100_000}))

	first := strings.Repeat("1", 60_000)
	_, err := store.PutString(ctx, "report", first)
	fmt.Println("Put of 60000 bytes:", err)

	for range 10 { // a very fast refusal can reach Put in time
		_, err = store.PutString(ctx, "report", strings.Repeat("2", 70_000))
	}
	fmt.Println("Put of 70000 bytes:", err)

	fmt.Println("GetInfo: size", must(store.GetInfo(ctx, "report")).Size)
	got, err := store.GetString(ctx, "report") // gives up after 5 s
	fmt.Printf("Get: %d bytes, first version: %t, error: %t\n", len(got), got == first, err != nil)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
