// Command seeder is a service that rejects notes until it has been opened, and the programs that open it through its API:
//
//	seeder once      fails if the service is down
//	seeder quietly   ignores that error
//	seeder forever   keeps running, and serves HTTP itself
package main

import (
	"io"
	"log"
	"net/http"
	"os"
	"sync/atomic"
	"time"
)

func main() {
	if len(os.Args) > 1 {
		open(os.Args[1])
		return
	}
	var opened atomic.Bool
	var note atomic.Value
	note.Store([]byte{})
	http.HandleFunc("POST /open", func(http.ResponseWriter, *http.Request) { opened.Store(true) })
	http.HandleFunc("PUT /note", func(w http.ResponseWriter, r *http.Request) {
		if !opened.Load() {
			w.WriteHeader(http.StatusConflict)
			return
		}
		text, _ := io.ReadAll(r.Body)
		note.Store(text)
	})
	http.HandleFunc("GET /note", func(w http.ResponseWriter, _ *http.Request) { w.Write(note.Load().([]byte)) })
	log.Fatal(http.ListenAndServe(":8080", nil))
}

func open(mode string) {
	time.Sleep(time.Second / 2)
	_, err := http.Post("http://s1:8080/open", "", nil)
	switch {
	case mode == "once" && err != nil:
		log.Fatal(err)
	case mode == "forever":
		log.Fatal(http.ListenAndServe(":9000", nil))
	}
}
