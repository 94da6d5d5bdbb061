//go:build ignore

// DB.Sync leaves out a full memtable that has not been flushed yet.
package main

import (
	"crypto/rand"
	"fmt"
	"os"

	"github.com/dgraph-io/badger/v4"
)

const keys = 69 // 68 values of 1 MB fill the default memtable; the last one starts the next

func main() {
	db, err := badger.Open(badger.DefaultOptions("db").WithLogger(nil))
	check(err)

	if os.Args[1] == "before" {
		value := make([]byte, 1_000_000)
		rand.Read(value)
		for i := range keys {
			check(db.Update(func(txn *badger.Txn) error { return txn.Set(key(i), value) }))
		}
		fmt.Printf("%d transactions committed, Sync: %v\n", keys, db.Sync())
		return // no Close: the power fails
	}

	found := 0
	check(db.View(func(txn *badger.Txn) error {
		for i := range keys {
			if _, err := txn.Get(key(i)); err == nil {
				found++
			}
		}
		return nil
	}))
	fmt.Printf("%d of %d keys found\n", found, keys)
}

func key(i int) []byte { return fmt.Append(nil, "key", i) }

func check(err error) {
	if err != nil {
		panic(err)
	}
}
