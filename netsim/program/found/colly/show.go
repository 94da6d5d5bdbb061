//go:build ignore

// With CacheDir, concurrent requests for one URL lose responses that were downloaded whole.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/gocolly/colly/v2"
)

const pages, visits = 30, 8

func main() {
	runtime.GOMAXPROCS(visits) // also on a single core
	dir, err := os.MkdirTemp("", "colly")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)

	// The server answers the visits of a page at the same time, all with 200 OK.
	var arrived sync.WaitGroup
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		arrived.Done()
		arrived.Wait()
		w.Write(bytes.Repeat([]byte("x"), 2<<20))
	}))
	defer server.Close()

	c := colly.NewCollector(colly.CacheDir(dir), colly.AllowURLRevisit(), colly.Async())
	var responses atomic.Int64
	var once sync.Once
	c.OnResponse(func(*colly.Response) { responses.Add(1) })
	c.OnError(func(r *colly.Response, err error) {
		if link := new(os.LinkError); errors.As(err, &link) {
			err = fmt.Errorf("%s: %w", link.Op, link.Err) // without the paths
		}
		once.Do(func() { fmt.Printf("first OnError: status %d, %v\n", r.StatusCode, err) })
	})
	for page := range pages {
		arrived.Add(visits)
		for range visits {
			c.Visit(fmt.Sprint(server.URL, "/", page))
		}
		c.Wait()
	}
	fmt.Println("every response reached OnResponse:", responses.Load() == pages*visits)
	fmt.Fprintln(os.Stderr, responses.Load(), "of", pages*visits)
}
