// Command lossy keeps one value, and does not sync it: PUT and GET /value.
package main

import (
	"io"
	"net/http"
	"os"
	"sync"
)

var mutex sync.Mutex

func main() {
	http.HandleFunc("GET /value", get)
	http.HandleFunc("PUT /value", put)
	panic(http.ListenAndServe(":8080", nil))
}

func get(w http.ResponseWriter, _ *http.Request) {
	mutex.Lock()
	defer mutex.Unlock()
	value, err := os.ReadFile("value")
	if err != nil && !os.IsNotExist(err) {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Write(value)
}

func put(w http.ResponseWriter, r *http.Request) {
	mutex.Lock()
	defer mutex.Unlock()
	value, err := io.ReadAll(r.Body)
	if err == nil {
		err = replace("value", value)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

func replace(name string, data []byte) error {
	f, err := os.Create(name + ".new")
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.Write(data); err != nil {
		return err
	}
	return os.Rename(name+".new", name)
}
