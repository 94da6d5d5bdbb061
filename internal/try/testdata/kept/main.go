// Command kept stores notes in a file, and responds once they are durable: POST and GET /notes.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"sync"
)

type note struct {
	Text string `json:"text"`
	Year int    `json:"year"`
}

func main() {
	go http.ListenAndServe(":2112", http.NotFoundHandler()) // try must prefer the port with the routes
	address := flag.String("listen", ":8080", "the address")
	flag.Parse()
	file, err := os.OpenFile("notes", os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	if err != nil {
		panic(err)
	}
	if root, err := os.Open("."); err != nil || root.Sync() != nil {
		panic("the folder cannot be synced")
	}
	var mutex sync.Mutex
	http.HandleFunc("POST /notes", func(w http.ResponseWriter, r *http.Request) {
		var n note
		if err := json.NewDecoder(r.Body).Decode(&n); err != nil || n.Text == "" {
			http.Error(w, "no note", http.StatusBadRequest)
			return
		}
		mutex.Lock()
		defer mutex.Unlock()
		if _, err := fmt.Fprintln(file, n.Text); err != nil || file.Sync() != nil {
			http.Error(w, "not kept", http.StatusInternalServerError)
			return
		}
		w.WriteHeader(http.StatusCreated)
	})
	http.HandleFunc("GET /notes", func(w http.ResponseWriter, _ *http.Request) {
		text, err := os.ReadFile("notes")
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Write(text)
	})
	panic(http.ListenAndServe(*address, nil))
}
