// Command libraries writes a value and reads it back, using a library that does not support WebAssembly. The argument
// selects the library.
package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/cockroachdb/pebble"
	"github.com/couchbase/moss"
	"github.com/gofiber/fiber/v2"
	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
	wal "github.com/hashicorp/raft-wal"
)

func main() {
	value, err := map[string]func() (string, error){
		"pebble": pebbles, "moss": mosses, "fiber": fibers,
		"raft-boltdb": func() (string, error) { return logs(boltdb.NewBoltStore("raft.db")) },
		"raft-wal":    func() (string, error) { return logs(wal.Open(".")) },
	}[os.Args[1]]()
	fmt.Println(value, err)
}

func logs[S raft.LogStore](store S, err error) (string, error) {
	if err != nil {
		return "", err
	}
	if err := store.StoreLog(&raft.Log{Index: 1, Data: []byte("value")}); err != nil {
		return "", err
	}
	var entry raft.Log
	err = store.GetLog(1, &entry)
	return string(entry.Data), err
}

func pebbles() (string, error) {
	db, err := pebble.Open("pebble", &pebble.Options{})
	if err != nil {
		return "", err
	}
	if err := db.Set([]byte("key"), []byte("value"), pebble.Sync); err != nil {
		return "", err
	}
	value, closer, err := db.Get([]byte("key"))
	if err != nil {
		return "", err
	}
	defer closer.Close()
	return string(value), nil
}

func mosses() (string, error) {
	_, collection, err := moss.OpenStoreCollection(".", moss.StoreOptions{}, moss.StorePersistOptions{})
	if err != nil {
		return "", err
	}
	batch, err := collection.NewBatch(0, 0)
	if err != nil {
		return "", err
	}
	if err := batch.Set([]byte("key"), []byte("value")); err != nil {
		return "", err
	}
	if err := collection.ExecuteBatch(batch, moss.WriteOptions{}); err != nil {
		return "", err
	}
	value, err := collection.Get([]byte("key"), moss.ReadOptions{})
	return string(value), err
}

func fibers() (string, error) {
	app := fiber.New(fiber.Config{DisableStartupMessage: true})
	app.Get("/", func(c *fiber.Ctx) error { return c.SendString("value") })
	go func() { panic(app.Listen(":8080")) }()
	time.Sleep(time.Second)
	request, err := http.NewRequestWithContext(context.Background(), http.MethodGet, "http://localhost:8080/", nil)
	if err != nil {
		return "", err
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	return string(body), err
}
