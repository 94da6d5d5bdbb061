package client_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

// TestServices sends a browser's requests to a frontend, which writes through a backend service and reads directly.
// The two services have separate clients at different nodes, and neither handles tokens itself.
func TestServices(t *testing.T) {
	nodes := storetest.Start(t, 6, 1).Nodes
	writes, reads := nodes[0].Client(), nodes[5].Client()
	back := httptest.NewServer(client.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := writes.Put(r.Context(), "order", json.RawMessage(r.URL.Query().Get("n"))); err != nil {
			t.Error(err)
		}
		fmt.Fprint(w, "taken")
		w.(http.Flusher).Flush()
	})))
	defer back.Close()
	within := http.Client{Transport: client.Transport{}}
	front := httptest.NewServer(client.CookieHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n := r.URL.Query().Get("n"); n != "" {
			request, err := http.NewRequestWithContext(r.Context(), http.MethodGet, back.URL+"?n="+n, nil)
			if err != nil {
				t.Error(err)
				return
			}
			response, err := within.Do(request)
			if err != nil {
				t.Error(err)
				return
			}
			response.Body.Close()
			return
		}
		var order json.RawMessage
		if _, err := reads.Get(r.Context(), "order", &order); err != nil {
			t.Error(err)
		}
		w.Write(order)
	})))
	defer front.Close()

	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	browser := http.Client{Jar: jar}
	get := func(url string) string {
		response, err := browser.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	for n := range 300 {
		get(front.URL + fmt.Sprint("?n=", n))
		if got := get(front.URL); got != fmt.Sprint(n) {
			t.Fatalf("the order is %s, want %d", got, n)
		}
	}
}

// TestHandler checks that the response carries the session however the handler starts its response.
func TestHandler(t *testing.T) {
	s := &scriptedTransport{lines: map[string][]string{"a": {`200 {"doesExist":true,"value":7,"committed":true,"causal-metadata":"store-one-xy-2"}`}}}
	store := open(t, client.Config{Nodes: []string{"a"}, Transport: s})
	for name, end := range map[string]func(http.ResponseWriter){
		"nothing": func(http.ResponseWriter) {},
		"a body":  func(w http.ResponseWriter) { fmt.Fprint(w, "x") },
		"a status": func(w http.ResponseWriter) {
			w.WriteHeader(http.StatusEarlyHints)
			w.WriteHeader(http.StatusTeapot)
		},
	} {
		for _, cookies := range []bool{false, true} {
			var handler http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if _, err := store.Get(r.Context(), "x", nil); err != nil {
					t.Error(err)
				}
				end(w)
			})
			if handler = client.Handler(handler); cookies {
				handler = client.CookieHandler(handler)
			}
			server := httptest.NewServer(handler)
			defer server.Close()
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Header.Set("X-Causal-Metadata", "store-one-xy-1")
			got, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			defer got.Body.Close()
			if header := got.Header.Get("X-Causal-Metadata"); header != "store-one-xy-2" {
				t.Errorf("%s: told %q", name, header)
			}
			if set := strings.Contains(got.Header.Get("Set-Cookie"), "store-one-xy-2"); set != cookies {
				t.Errorf("%s: a cookie: %t, want %t", name, set, cookies)
			}
		}
	}
}
