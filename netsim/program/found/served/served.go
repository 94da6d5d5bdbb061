// Package served exposes a storage library to simulated clients over HTTP:
// PUT /key with the value, and GET /key.
package served

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"

	"github.com/sequitur-kv/sequitur/netsim/program/sim"
)

// Store is an adapter for a storage library.
type Store interface {
	Put(key, value string) error
	// Get returns the value of a key, "" if it has none.
	Get(key string) (string, error)
}

// Run opens the store and serves it over HTTP. An error from open fails the simulated run with the rule name "opens",
// and an error from Store.Get fails it with the rule name "reads".
func Run(open func() (Store, error)) {
	store, err := open()
	if err != nil {
		sim.Always(false, "opens", "cannot open the store: %v", err)
		os.Exit(1)
	}
	var mu sync.Mutex
	http.HandleFunc("/{key}", func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if err := handle(store, w, r); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	fmt.Println(http.ListenAndServe(":8080", nil))
}

func handle(store Store, w http.ResponseWriter, r *http.Request) error {
	key := r.PathValue("key")
	if r.Method == http.MethodPut {
		value, err := io.ReadAll(r.Body)
		if err != nil {
			return err
		}
		return store.Put(key, string(value))
	}
	value, err := store.Get(key)
	sim.Always(err == nil, "reads", "%s cannot be read: %v", key, err)
	if err == nil {
		_, err = io.WriteString(w, value)
	}
	return err
}
