// Command orders stores orders and returns them by ID. With the argument "listed" it also lists them. With the argument
// "closed" it requires a token, which clients get by logging in.
package main

import (
	"encoding/json"
	"net/http"
	"os"
	"sync"
)

type order struct {
	Item  string `json:"item"`
	Email string `json:"email"`
}

func main() {
	var mutex sync.Mutex
	orders := map[string]order{}
	take := func(w http.ResponseWriter, r *http.Request, id string) {
		var o order
		if err := json.NewDecoder(r.Body).Decode(&o); err != nil || o.Item == "" {
			http.Error(w, "no order", http.StatusBadRequest)
			return
		}
		mutex.Lock()
		defer mutex.Unlock()
		if id == "" {
			id = string(rune('a'+len(orders)%26)) + string(rune('a'+len(orders)/26))
		} else if _, found := orders[id]; !found {
			http.NotFound(w, r)
			return
		}
		orders[id] = o
		_ = json.NewEncoder(w).Encode(map[string]any{"status": "taken", "order": map[string]string{"id": id}})
	}
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /orders/{id}", func(w http.ResponseWriter, r *http.Request) { take(w, r, r.PathValue("id")) })
	mux.HandleFunc("POST /orders", func(w http.ResponseWriter, r *http.Request) { take(w, r, "") })
	mux.HandleFunc("GET /orders/{id}", func(w http.ResponseWriter, r *http.Request) {
		mutex.Lock()
		defer mutex.Unlock()
		if o, found := orders[r.PathValue("id")]; found {
			_ = json.NewEncoder(w).Encode(o)
			return
		}
		http.NotFound(w, r)
	})
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{"token":"open"}`)) })
	var all http.Handler = mux
	switch {
	case len(os.Args) > 1 && os.Args[1] == "listed":
		mux.HandleFunc("GET /orders", func(w http.ResponseWriter, _ *http.Request) {
			mutex.Lock()
			defer mutex.Unlock()
			_ = json.NewEncoder(w).Encode(orders)
		})
	case len(os.Args) > 1:
		all = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/login" && r.Header.Get("Authorization") != "Bearer open" {
				http.Error(w, "who are you?", http.StatusUnauthorized)
				return
			}
			mux.ServeHTTP(w, r)
		})
	}
	if err := http.ListenAndServe(":8080", all); err != nil {
		panic(err)
	}
}
