//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func TestUsageKeepsOnlyLargest(t *testing.T) {
	c := &usageCounter{delimiter: "::", top: 2}
	for i := range 1_000_000 {
		c.add(fmt.Sprintf("%06d::a", i), i%600_000)
		c.add(fmt.Sprintf("%06d::b::c", i), 0)
	}
	c.endGroup()
	const want = "[{599999:: 2 600020} {599998:: 2 600019}] [{599999::a 600008} {599998::a 600007}]"
	got := fmt.Sprint(c.report.Prefixes, c.report.Largest)
	if got != want || c.report.Keys != 2_000_000 {
		t.Errorf("got %s of %d keys, want %s", got, c.report.Keys, want)
	}
}

func TestUsageWithinPermissions(t *testing.T) {
	t.Parallel()
	root, app := auth.NewSecret(), auth.NewSecret()
	clients := "root " + auth.HashSecret(root) + " read,write\n" +
		"app " + auth.HashSecret(app) + " read %FF/ a/x/ a/x/1\napp " + auth.HashSecret(app) + " write b/\n"
	c := newStoppedCluster(t, "", loopbackAddresses(t, 1), "CLIENTS="+file(t, "clients", clients))
	c.start(t, 0)
	c.waitReady(t)
	for _, key := range []string{"a/x/1", "a/x/22", "a/y", "b/%1B", "c", "%FF/k"} {
		c.write(t, 0, "PUT", keysPath+key, `{"value":1}`, "Authorization", "Bearer "+root)
	}
	for _, test := range []struct {
		secret, args string
		code         int
		want         string
	}{
		{root, "--top 1", exitOK, "BYTES KEYS PREFIX 17 3 a/ 10 3 (other keys) 27 6 (total) BYTES KEY 7 a/x/22"},
		{root, "a/", exitOK, "13 2 a/x/ 4 1 (other keys) 17 3 (total)"},
		{root, "b/", exitOK, `4 "b/\x1b"`},
		{root, "none --json", exitOK, `"prefixes": [], "largest-keys": []`},
		{app, "", exitOK, `13 2 a/ 4 1 "\xff/" 17 3 (total)`},
		{app, "--json", exitOK, `"limited-to": [ "a/x/", { "url": "%FF%2F" } ]`},
		{app, "a/", exitOK, "13 2 (total)"},
		{app, "b/", exitFailed, "outside its allowed prefixes"},
		{"", "", exitFailed, secretHint},
		{root, c.Addresses[0], exitOK, "to name a node, use --endpoints"},
		{root, "--top 0", exitUsage, "--top must be"},
		{root, "--delimiter=", exitUsage, "must not be empty"},
	} {
		variables := []string{"ENDPOINTS=" + c.Addresses[0], "CLIENT_SECRET=" + test.secret}
		code, stdout, stderr := execute(t.Context(), variables, strings.Fields("usage "+test.args)...)
		if code != test.code || !strings.Contains(strings.Join(strings.Fields(stdout+stderr), " "), test.want) {
			t.Errorf("usage %s: exit code %d, want %d and %s\n%s%s", test.args, code, test.code, test.want, stdout, stderr)
		}
	}
}

// TestUsageOfFullCluster counts the keys while one node is down, and the other rejects listings for lack of space.
func TestUsageOfFullCluster(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := new(drill)
	d.begin(t, 2)
	d.fillCache(t)
	d.write(t, 0, "PUT", keysPath+"last?w=all", `{"value":1}`)
	d.stop(1)
	for _, limit := range []string{d.minFreeFor(t, 0.1), "MAX_MEMORY=60MiB"} {
		d.restartWith(t, 0, limit)
		d.until(t, 0, "/key-value-store-keys", func(r api.Response) bool { return strings.Contains(r.Text, "no other node can list") })
		stdout, _ := command(t, exitOK, "usage", "--json", "--endpoints", d.Addresses[1]+","+d.Addresses[0])
		var got usageReport
		requireNoError(t, json.Unmarshal([]byte(stdout), &got))
		if fmt.Sprint(got.Prefixes) != "[{cache/ 100 35000990}]" || !got.Partial {
			t.Errorf("with %s: %s", limit, stdout)
		}
	}
}
