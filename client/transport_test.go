package client_test

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// asHTTPTransport returns an http.Transport that passes all requests to transport. With it, a read takes the same path
// as with the built-in transport.
func asHTTPTransport(transport http.RoundTripper) *http.Transport {
	outer := new(http.Transport)
	outer.RegisterProtocol("http", transport)
	return outer
}

// TestTransportIgnoresCancellation checks that such a transport delays neither a hedged read nor a timeout.
func TestTransportIgnoresCancellation(t *testing.T) {
	for slowReads, want := range map[int64]error{1: nil, 2: client.Unavailable} {
		synctest.Test(t, func(t *testing.T) {
			var reads atomic.Int64
			transport := handlerTransport(func(r *http.Request) (int, string) {
				if strings.HasSuffix(r.URL.Path, "/x") && reads.Add(1) <= slowReads {
					time.Sleep(time.Minute)
				}
				return http.StatusOK, `{"committed":true}`
			})
			store, err := client.New(client.Config{Nodes: []string{"a", "b"}, Transport: transport, Patience: time.Second})
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			begin := time.Now()
			if _, err := store.Get(t.Context(), "x", nil); !errors.Is(err, want) || time.Since(begin) > time.Second {
				t.Errorf("with %d slow reads, Get returns %v after %v; want %v within 1s", slowReads, err, time.Since(begin), want)
			}
			time.Sleep(time.Minute) // until the transport has returned
		})
	}
}

// emptyTransport returns neither a response nor an error.
type emptyTransport struct{}

func (emptyTransport) RoundTrip(*http.Request) (response *http.Response, err error) {
	return response, err
}

func TestTransportReturnsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, err := client.New(client.Config{Nodes: []string{"a"}, Transport: emptyTransport{}})
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		if _, err := store.Get(t.Context(), "x", nil); !errors.Is(err, client.Unavailable) || !strings.Contains(err.Error(), "emptyTransport") {
			t.Errorf("Get returns %v, want an error that names the transport", err)
		}
	})
}
