//go:build linux

package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestImportRejectsUnknownFields(t *testing.T) {
	t.Parallel()
	const unixTime = "the time to live looks like the Unix time 2023-11-14T22:13:20Z"
	for fields, want := range map[string]string{
		`"tll":60`:                             `unknown field "tll"`,
		`"expire_date":"2023-11-14T22:13:20Z"`: `unknown field "expire_date"`,
		`"ttl":60,"base64":true,"meta":null`:   `unknown field "base64", "meta"`,
		`"ttl":1700000000`:                     unixTime,
		`"pttl":1700000000000`:                 unixTime,

		`"ttl":31536000`:                        "",
		`"ttl":3153600000`:                      "", // a century
		`"ttl":-1,"expires":"infinity"`:         "",
		`"tag":"a","revision":"1"`:              "",
		`"ttl":1700000000,"expires":4000000000`: "",
	} {
		code, keys, stderr := importToMock(t, `{"key":"b","value":1}`+"\n"+`{"key":"a","value":{"tll":1},`+fields+"}", 1)
		isImported := code == exitOK && len(strings.Fields(keys)) == 2 && stderr == ""
		isRejected := code == exitFailed && keys == "b" && strings.Contains(stderr, ": line 2: "+want)
		if want == "" && !isImported || want != "" && !isRejected {
			t.Errorf("%s: exit code %d, keys %q, %q; want %q", fields, code, keys, stderr, want)
		}
	}
}

// TestImportUsesClusterTime imports into a server whose cluster is hours ahead of this machine or behind it.
func TestImportUsesClusterTime(t *testing.T) {
	t.Parallel()
	for _, skew := range []time.Duration{-8 * time.Hour, 8 * time.Hour} {
		for _, knowsTime := range []bool{true, false} {
			for _, flag := range []string{"--skip-existing=false", "--skip-existing"} {
				now := time.Now().Add(skew).Truncate(time.Second)
				writes := make(chan string, 10)
				server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if knowsTime { // the node's own clock does not matter
						w.Header().Set("Sequitur-Time", fmt.Sprint(now.UnixMilli()))
					} else {
						w.Header().Set("Sequitur-Time", "unknown")
						w.Header().Set("Date", now.UTC().Format(http.TimeFormat))
					}
					if body, _ := io.ReadAll(r.Body); r.Method != http.MethodGet {
						writes <- string(body)
					}
					fmt.Fprint(w, `{"cluster":"00000000000000ab","committed":true,"results":[{}]}`)
				}))
				input := fmt.Sprintf(`{"key":"live","value":1,"expires":%d} {"key":"dead","value":1,"expires":%d}`, now.Unix()+3600, now.Unix()-60)
				command(t, exitOK, "import", server.URL, writeInput(t, input), flag)
				server.Close()
				if len(writes) != 1 {
					t.Fatalf("skew %v, %s: %d writes, want 1", skew, flag, len(writes))
				}
				if body := <-writes; !regexp.MustCompile(`"ttl":(359\d|360[01])\b`).MatchString(body) {
					t.Errorf("skew %v, %s: wrote %s, want a time to live of an hour", skew, flag, body)
				}
			}
		}
	}
}

func TestTTLFlagWarnsOfUnixTime(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	for _, args := range []string{"put k 1", "add k", "touch k"} {
		for ttl, warns := range map[string]bool{"1700000000s": true, "1700000000000ms": true, "8760h": false} {
			_, stderr := command(t, exitOK, append(strings.Fields(args), "--ttl", ttl, "--no-session", "--endpoints", c.url(0))...)
			if strings.Contains(stderr, "--ttl looks like the Unix time 2023-11-14T22:13:20Z") != warns {
				t.Errorf("%s --ttl %s printed %q", args, ttl, stderr)
			}
		}
	}
}
