// Command standard uses net/http alone.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/pprof"
	"os"
	"strconv"
	"strings"
)

type note struct {
	Text string `json:"text"`
}

var admin = flag.String("admin", "/admin", "")

func setting(name, fallback string) string {
	if v := os.Getenv(name); v != "" {
		return v
	}
	return fallback
}

func main() {
	flag.Parse()
	inner := http.NewServeMux()
	inner.HandleFunc("POST /notes", create)
	inner.HandleFunc("GET /notes/{$}", list)
	inner.HandleFunc("GET /files/{name...}", list)
	version := fmt.Sprintf("/v%d", 2)

	mux := http.NewServeMux()
	mux.Handle(setting("BASE", "/api")+version+"/", keyed(http.StripPrefix("/api"+version, inner)))
	mux.HandleFunc("GET "+os.Getenv("ROOT")+*admin+"/list", list)
	mux.HandleFunc("/players/", player)
	mux.HandleFunc("/only", only)
	mux.HandleFunc("/any", list)
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.Handle("/static/", http.StripPrefix("/static/", http.FileServer(http.Dir("/var/www"))))
	for method, h := range map[string]http.HandlerFunc{"PUT": create, "GET": list} {
		mux.HandleFunc(method+" /both", h)
	}
	http.Post("/outgoing", "text/plain", nil)
	(&http.Client{}).Post("/outgoing", "text/plain", strings.NewReader(""))
	os.WriteFile("/tmp/file", nil, 0o600)
	http.ListenAndServe(":8080", mux)
}

func unused(mux *http.ServeMux) { mux.HandleFunc("GET /never", list) }

func keyed(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			next.ServeHTTP(w, r)
			return
		}
		if r.Header.Get("X-API-Key") == "" {
			http.Error(w, "no key", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func create(w http.ResponseWriter, r *http.Request) {
	var n note
	json.NewDecoder(r.Body).Decode(&n)
	w.Header().Set("Idempotency-Key", r.Header.Get("Idempotency-Key"))
}

func list(w http.ResponseWriter, r *http.Request) {
	n, _ := strconv.Atoi(r.URL.Query().Get("limit"))
	fmt.Fprint(w, n)
}

var scores = map[string]string{"ann": "1"}

func player(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Path[len("/players/"):]
	switch r.Method {
	case http.MethodPut:
		text, _ := io.ReadAll(r.Body)
		scores[name] = string(text)
	case http.MethodPatch:
		scores[name] = r.FormValue("score")
	case http.MethodGet:
		if score, ok := scores[name]; ok {
			fmt.Fprint(w, score)
			return
		}
		http.NotFound(w, r)
	default:
		w.WriteHeader(http.StatusMethodNotAllowed)
	}
}

func only(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		http.Error(w, "POST only", 405)
		return
	}
	var pairs map[string]string
	json.NewDecoder(r.Body).Decode(&pairs)
}
