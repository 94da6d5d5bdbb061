package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// A session reads its own writes, whichever node serves the request.
func Example() {
	store, err := client.New(client.Config{Nodes: []string{"127.0.0.1:8081"}})
	if err != nil {
		slog.Error("not a store", "error", err)
		return
	}
	defer store.Close()

	ctx := client.WithSession(context.Background())
	if err := store.Put(ctx, "greeting", "hello"); err != nil {
		slog.Error("the write has failed", "error", err)
	}
	var greeting string
	exists, err := store.Get(ctx, "greeting", &greeting)
	fmt.Println(greeting, exists, err)
}

// The examples below assume an existing store and context.
var (
	shop       *client.Store
	background = context.Background()
)

// Using the order number as the idempotency key makes the sale safe to retry, even after the program restarts.
func ExampleStore_Add() {
	switch left, err := shop.Add(background, "stock/tea", -3, client.AtLeast(0), client.IdempotencyKey("order 7")); {
	case errors.Is(err, client.NotMet):
		fmt.Println("only", left, "are there")
	case err != nil:
		fmt.Println(err)
	default:
		fmt.Println(left, "are left")
	}
}

// A transaction reserves a name and creates its user atomically.
func ExampleStore_Write() {
	_, err := shop.Write(background,
		client.Put("name/ada", 7, client.IfAbsent()),
		client.Put("user/7", map[string]string{"name": "ada"}, client.IfAbsent()),
		client.Insert("team/red", 7))
	if failed, ok := errors.AsType[*client.Error](err); ok && failed.Code == client.NotMet {
		fmt.Println(failed.Key, "exists")
	}
}

// A doctor may go off call only while the other doctor is still on call.
func ExampleStore_Transact() {
	_, err := shop.Transact(background, []string{"on-call/ada", "on-call/bo"}, func(read map[string]client.Entry) ([]client.Part, error) {
		if len(read) < 2 {
			return nil, errors.New("nobody else is on call")
		}
		return []client.Part{client.Delete("on-call/ada")}, nil
	})
	fmt.Println(err)
}

// A leader writes until it loses its lease. The cluster rejects any later write.
func ExampleStore_Acquire() {
	lease, err := shop.Acquire(background, "leader", "ada", 15*time.Second)
	if err != nil {
		fmt.Println(err)
		return
	}
	for err == nil && lease.Context().Err() == nil {
		err = shop.Put(background, "heartbeat", time.Now(), client.Holding(lease))
		time.Sleep(time.Second)
	}
	fmt.Println(err, lease.Release(background))
}
