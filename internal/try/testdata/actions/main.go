// Command actions has one URL for all operations, which a header selects. It persists nothing, but if an argument names
// a file, it logs its start there.
package main

import (
	"io"
	"log"
	"net/http"
	"os"
	"runtime/debug"
	"sync"
)

func main() {
	if len(os.Args) > 1 {
		_ = os.WriteFile(os.Args[1], []byte("it begins\n"), 0o600)
	}
	var mutex sync.Mutex
	kept := map[string]string{}
	calls := 0
	http.HandleFunc("POST /crash/later", func(http.ResponseWriter, *http.Request) {
		if calls++; calls == 20 {
			os.Exit(1)
		}
	})
	http.HandleFunc("POST /crash/handler", func(http.ResponseWriter, *http.Request) { panic("planted") })
	http.HandleFunc("POST /crash/recovered", func(http.ResponseWriter, *http.Request) {
		defer func() { log.Printf("%v: %s", recover(), debug.Stack()) }()
		panic("planted")
	})
	http.HandleFunc("POST /crash/goroutine", func(http.ResponseWriter, *http.Request) { go func() { panic("planted") }() })
	http.HandleFunc("POST /crash/exit", func(http.ResponseWriter, *http.Request) { os.Exit(0) })
	http.HandleFunc("POST /", func(w http.ResponseWriter, r *http.Request) {
		name := r.Header.Get("X-Action")
		if name != "a" && name != "b" {
			http.Error(w, "which action?", http.StatusUnsupportedMediaType)
			return
		}
		text, _ := io.ReadAll(r.Body)
		mutex.Lock()
		defer mutex.Unlock()
		kept[name] = string(text)
	})
	http.HandleFunc("GET /{name}", func(w http.ResponseWriter, r *http.Request) {
		mutex.Lock()
		defer mutex.Unlock()
		_, _ = io.WriteString(w, kept[r.PathValue("name")])
	})
	panic(http.ListenAndServe(":8080", nil))
}
