// Command guarded is a correct service that try can test only with its fallbacks. It has no sign-up, parses its paths
// itself, and gives no reason when it rejects a request.
package main

import (
	"encoding/json"
	"log"
	"net/http"
	"os"
	"sync"
)

const token = "t0123456789abcdefghij"

var (
	mutex sync.Mutex
	lists = map[string][]any{}
)

func login(w http.ResponseWriter, r *http.Request) {
	var in struct{ Username, Password string }
	json.NewDecoder(r.Body).Decode(&in)
	passwords := map[string]string{"admin": os.Getenv("ADMIN_PASSWORD"), "ann": "of-ann"}
	if password, ok := passwords[in.Username]; !ok || password != in.Password {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	json.NewEncoder(w).Encode(map[string]string{"token": token})
}

func api(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Authorization") != "Bearer "+token {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	mutex.Lock()
	defer mutex.Unlock()
	switch r.Method + " " + r.URL.Path {
	case "POST /api/notes":
		var in struct{ Text string }
		if json.NewDecoder(r.Body).Decode(&in); len(in.Text) < 20 {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		lists["notes"] = append(lists["notes"], in)
	case "POST /api/readings":
		var in struct{ Level int }
		json.NewDecoder(r.Body).Decode(&in)
		lists["readings"] = append(lists["readings"], in)
	case "GET /api/notes":
		json.NewEncoder(w).Encode(lists["notes"])
	case "GET /api/readings":
		json.NewEncoder(w).Encode(lists["readings"])
	default:
		http.NotFound(w, r)
	}
}

func main() {
	http.HandleFunc("POST /login", login)
	http.HandleFunc("/api/", api)
	log.Fatal(http.ListenAndServe(":8080", nil))
}
