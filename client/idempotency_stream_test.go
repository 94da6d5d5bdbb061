package client_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// streamsOf returns, for each idempotency key, the index of its stream in the order of first use.
func streamsOf(ids []string) (indexes []int) {
	var names []string
	for _, id := range ids {
		name := id[:strings.LastIndexByte(id, '.')]
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
		indexes = append(indexes, slices.Index(names, name))
	}
	return indexes
}

// TestSharedStream makes two calls, and gives the second one the responses that a copy of the process can cause.
func TestSharedStream(t *testing.T) {
	for _, test := range []struct {
		name    string
		pause   time.Duration
		lines   []string
		streams []int
		want    error
	}{
		{"continued", 4 * time.Minute, []string{done}, []int{0, 0}, nil},
		{"expired", 6 * time.Minute, []string{done}, []int{0, 1}, nil},
		{"overtaken", 0, []string{reused, done}, []int{0, 0, 1}, nil},
		{"always rejected", 0, []string{reused}, []int{0, 0, 1}, client.Invalid},
		{"overtaken after a lost response", 0, []string{"broken", reused}, []int{0, 0}, client.Unknown},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &writeRecorder{statuses: []string{keepsIDs}, lines: append([]string{done}, test.lines...)}
				store := open(t, client.Config{Nodes: []string{"a"}, Transport: l})
				wantErr(t, store.Put(t.Context(), "x", 1), nil)
				time.Sleep(test.pause)
				wantErr(t, store.Put(t.Context(), "x", 1), test.want)
				if got := streamsOf(l.ids); !slices.Equal(got, test.streams) {
					t.Errorf("the keys %q are on the streams %v, want %v", l.ids, got, test.streams)
				}
			})
		})
	}
}
