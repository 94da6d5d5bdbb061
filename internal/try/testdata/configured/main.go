// Command configured reads its listen address from a file, and serves one value: PUT and GET /value.
package main

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"sync/atomic"
)

func main() {
	var config struct{ Listen string }
	text, err := os.ReadFile(os.Args[1])
	if err != nil {
		panic(err)
	}
	if err := json.Unmarshal(text, &config); err != nil {
		panic(err)
	}
	var value atomic.Value
	value.Store([]byte(nil))
	http.HandleFunc("PUT /value", func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			value.Store(body)
		}
	})
	http.HandleFunc("GET /value", func(w http.ResponseWriter, _ *http.Request) { w.Write(value.Load().([]byte)) })
	panic(http.ListenAndServe(config.Listen, nil))
}
