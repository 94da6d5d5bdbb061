// Command own has routers of its own.
package main

import (
	"encoding/json"
	"net/http"
	"regexp"
	"strings"
)

type server struct{}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == "/users" && r.Method == "POST":
		s.create(w, r)
	case strings.HasPrefix(r.URL.Path, "/users/"):
		parts := strings.Split(strings.TrimPrefix(r.URL.Path, "/users/"), "/")
		if parts[0] == "" {
			http.NotFound(w, r)
		} else if len(parts) == 1 && r.Method == "GET" {
			s.show(w, r)
		} else if len(parts) == 2 && parts[1] == "friends" && r.Method == "PUT" {
			s.create(w, r)
		} else {
			http.NotFound(w, r)
		}
	case post.MatchString(r.URL.Path) && r.Method == "GET":
		s.show(w, r)
	default:
		http.NotFound(w, r)
	}
}

var post = regexp.MustCompile(`^/posts/(\d+)$`)

func (s *server) create(w http.ResponseWriter, r *http.Request) {
	var in struct{ Name string }
	json.NewDecoder(r.Body).Decode(&in)
}

func (s *server) show(w http.ResponseWriter, r *http.Request) { w.Write(nil) }

type row struct {
	method, pattern string
	handler         http.HandlerFunc
}

type table struct{ rows []row }

func (t *table) add(method, pattern string, h http.HandlerFunc) {
	t.rows = append(t.rows, row{method, "/table" + pattern, h})
}

func (t *table) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	for _, row := range t.rows {
		if row.method == r.Method && row.pattern == r.URL.Path {
			row.handler(w, r)
			return
		}
	}
}

type tree struct {
	handlers map[string]map[string]http.HandlerFunc
}

func (t *tree) Delete(path string, h http.HandlerFunc) { t.handlers["DELETE"][path] = h }

func main() {
	s := &server{}
	t := &table{}
	t.add("POST", "/things", s.create)
	t.add("GET", "/things/:id", s.show)
	new(tree).Delete("/tree/:id", s.show)
	go http.ListenAndServe(":8081", t)
	(&http.Server{Handler: s}).ListenAndServe()
}
