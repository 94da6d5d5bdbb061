package load

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
)

func TestGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reported error
		g := NewGroup(t.Context(), func(err error) { reported = err })
		paced := g.Repeat(time.Second, func(int) error { return nil })
		slow := g.Repeat(0, func(int) error {
			time.Sleep(time.Minute)
			return nil
		})
		failing := g.Repeat(0, func(n int) error {
			if n == 3 {
				return io.EOF
			}
			return nil
		})
		time.Sleep(9500 * time.Millisecond)
		g.Stop()
		got := fmt.Sprint(paced.Completed(), slow.Completed(), slow.Slowest(), failing.Completed(), reported)
		if want := "10 1 1m0s 3 EOF"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

// register is a store with a single value. It applies a write even if it returns an error.
type register struct {
	value string
	err   error
}

func (r *register) Read(context.Context, string) (string, error) { return r.value, nil }

func (r *register) Write(_ context.Context, _, value string) error {
	r.value = value
	return r.err
}

func TestDatasetChecksValues(t *testing.T) {
	data := NewDataset("k", 2, 100)
	write := func(key int, result error) string {
		r := &register{err: result}
		if err := data.Write(t.Context(), r, key); !errors.Is(err, result) || len(r.value) != 100 {
			t.Fatalf("wrote %q with the error %v, want 100 bytes and %v", r.value, err, result)
		}
		return r.value
	}
	stale := write(0, nil)
	latest := write(0, nil)
	unknown := write(0, io.EOF)
	foreign := write(1, nil)
	for value, valid := range map[string]bool{latest: true, unknown: true, stale: false, foreign: false, "": false, latest[:99] + "!": false} {
		if err := data.Check(t.Context(), &register{value: value}, 0); (err == nil) != valid {
			t.Errorf("%q: error %v, want valid = %t", value, err, valid)
		}
	}
}

func TestSessionChecksResponses(t *testing.T) {
	found := func(n float64) api.Response { return api.Response{Status: 200, Members: map[string]any{"value": n}} }
	created := api.Response{Status: 201}
	unknown := api.Response{Status: 503, Members: map[string]any{"error": "Outcome unknown: the write may have taken effect"}}
	for name, test := range map[string]struct {
		responses    []api.Response
		retry, valid bool
	}{
		"right":        {[]api.Response{created, found(7)}, false, true},
		"stale":        {[]api.Response{created, found(6)}, false, false},
		"wrong status": {[]api.Response{found(7), found(7)}, false, false},
		"unknown":      {[]api.Response{unknown, created, found(7)}, false, false},
		"retried":      {[]api.Response{unknown, created, found(7)}, true, true},
		"unavailable":  {[]api.Response{{Status: 503}, created, found(7)}, true, false},
	} {
		sent := 0
		session := Session{RetryUnknowns: test.retry, Send: func(_, _, _ string, _ ...string) (api.Response, error) {
			sent++
			return test.responses[sent-1], nil
		}}
		if err := session.WriteAndRead("k", 7, 201); (err == nil) != test.valid {
			t.Errorf("%s: error %v, want valid = %t", name, err, test.valid)
		}
	}
}
