// Command misleading is a correct service about which several guesses of try are wrong. It has routes that it never
// serves, and GET /level returns some of the numbers from POST /level. The variable VARIANT selects which:
//
//	large    the latest one that exceeds 50,000
//	highest  the highest one
package main

import (
	"encoding/json"
	"log"
	"net/http"
	"os"
	"sync"
)

var (
	mutex sync.Mutex
	notes []string
	level int
)

func addNote(w http.ResponseWriter, r *http.Request) {
	var in struct{ Text string }
	json.NewDecoder(r.Body).Decode(&in)
	mutex.Lock()
	defer mutex.Unlock()
	notes = append(notes, in.Text)
}

func setLevel(w http.ResponseWriter, r *http.Request) {
	var in struct{ Level int }
	json.NewDecoder(r.Body).Decode(&in)
	mutex.Lock()
	defer mutex.Unlock()
	if variant := os.Getenv("VARIANT"); variant == "large" && in.Level > 50_000 || variant == "highest" && in.Level > level {
		level = in.Level
	}
}

func show(value any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		mutex.Lock()
		defer mutex.Unlock()
		json.NewEncoder(w).Encode(value)
	}
}

func retired(w http.ResponseWriter, r *http.Request) {
	var in struct{ Name string }
	json.NewDecoder(r.Body).Decode(&in)
}

var plugins = []func(){registerImports}

func registerImports() {
	http.HandleFunc("/import/users", addNote)
	http.HandleFunc("/import/groups", addNote)
}

func main() {
	log.Println(len(map[string]http.HandlerFunc{"/v0/users": retired, "/v0/groups": retired}), "retired routes")
	http.HandleFunc("POST /notes", addNote)
	http.HandleFunc("GET /notes", show(&notes))
	http.HandleFunc("POST /level", setLevel)
	http.HandleFunc("GET /level", show(&level))
	log.Fatal(http.ListenAndServe(":8080", nil))
}
