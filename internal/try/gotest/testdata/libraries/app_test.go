package app

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"example.com/app/pool"
)

func TestCounter(t *testing.T) {
	var c pool.Counter
	var wg sync.WaitGroup
	wg.Go(func() { c.Increment() })
	wg.Go(func() { c.Increment() })
	if wg.Wait(); c.N.Load() != 2 {
		t.Error("an update is lost")
	}
}

func TestJob(t *testing.T) {
	job := pool.Start()
	pool.Ping()
	if <-job.Done; job.Result.Load() != 1 {
		t.Error("no result")
	}
}

func TestPing(t *testing.T) {
	if err := pool.Ping(); err != nil {
		t.Error(err)
	}
}

func TestRequests(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.URL.Path) }))
	defer s.Close()
	for _, path := range []string{"/a", "/b"} {
		response, err := s.Client().Get(s.URL + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		if response.Body.Close(); err != nil || string(body) != path {
			t.Errorf("got %q, %v", body, err)
		}
	}
}
