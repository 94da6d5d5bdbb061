//go:build linux

package main

import (
	"path/filepath"
	"reflect"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func TestRestoreKeepsRevisionsAndPreviousValues(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 2, "SHARD_COUNT=1")
	outdated := c.retry(t, 0, "PUT", keysPath+"a?quorum=true", `{"value":1,"ttl":600}`).Revision()
	writeAll := func() (responses []api.Response) {
		for _, changes := range []string{
			`{"key":"a","value":2,"keep-ttl":true,"previous":true}`,
			`{"key":"a","if-revision":"1"}`,
			`{"key":"a","if-match":"*"},{"key":"b","value":1}`,
		} {
			r := c.retry(t, 0, "POST", transactionsPath, `{"changes":[`+changes+`]}`, "Idempotency-Key", changes, "Prefer", "revisions")
			if r.Status != 200 && r.Status != 412 {
				t.Fatalf("%s: %v", changes, r)
			}
			delete(r.Members, "causal-metadata")
			responses = append(responses, r)
		}
		return responses
	}
	first := writeAll()
	kept := c.retry(t, 0, "GET", keysPath+"b?quorum=true", "").Revision()
	path := filepath.Join(t.TempDir(), "backup")
	command(t, exitOK, "backup", "--cluster", c.Addresses[0], path)
	c.restoreAll(t, 1, map[int][]string{0: {path}})

	for i, replay := range writeAll() {
		if !reflect.DeepEqual(replay.Members, first[i].Members) {
			t.Errorf("the replay is %v, want %v", replay, first[i])
		}
	}
	for target, want := range map[string]int{"a?if-revision=" + outdated: 412, "b?if-revision=" + kept: 200} {
		if r := c.retry(t, 1, "DELETE", keysPath+target, "", "Idempotency-Key", target); r.Status != want {
			t.Errorf("DELETE %s: %v, want %d", target, r, want)
		}
	}
}
