// Command todo has a list whose items have their own URLs, and notes below a path. An argument sets the status of all responses.
package main

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
)

type item struct {
	ID    int    `json:"id"`
	Title string `json:"title"`
}

var (
	mutex sync.Mutex
	items []item
	notes = map[string]string{}
)

func main() {
	http.HandleFunc("GET /todos", list)
	http.HandleFunc("POST /todos", add)
	http.HandleFunc("PUT /todos/{id}", change)
	http.HandleFunc("/notes/", note)
	panic(http.ListenAndServe(":8080", http.HandlerFunc(serve)))
}

func serve(w http.ResponseWriter, r *http.Request) {
	if len(os.Args) > 1 {
		status, _ := strconv.Atoi(os.Args[1])
		http.Error(w, "no database", status)
		return
	}
	mutex.Lock()
	defer mutex.Unlock()
	w.Header().Set("Content-Type", "application/json")
	http.DefaultServeMux.ServeHTTP(w, r)
}

func list(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(items) }

func add(w http.ResponseWriter, r *http.Request) {
	var i item
	if json.NewDecoder(r.Body).Decode(&i) != nil || i.Title == "" {
		http.Error(w, "which title?", http.StatusBadRequest)
		return
	}
	i.ID = len(items) + 1
	items = append(items, i)
	w.WriteHeader(http.StatusCreated)
}

func change(w http.ResponseWriter, r *http.Request) {
	id, _ := strconv.Atoi(r.PathValue("id"))
	var i item
	switch {
	case id < 1 || id > len(items):
		http.NotFound(w, r)
	case json.NewDecoder(r.Body).Decode(&i) != nil:
		http.Error(w, "no JSON", http.StatusBadRequest)
	default:
		items[id-1].Title = i.Title
	}
}

// note treats every method except PUT as a read.
func note(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, "/notes/")
	if name == "" {
		http.Error(w, "which note?", http.StatusBadRequest)
		return
	}
	if r.Method == http.MethodPut {
		text, _ := io.ReadAll(r.Body)
		notes[name] = string(text)
		return
	}
	_, _ = io.WriteString(w, notes[name])
}
