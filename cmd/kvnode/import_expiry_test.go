//go:build linux

package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestImportWarnsOfExpiryFields(t *testing.T) {
	t.Parallel()
	const ignored, unixTime = " is ignored, so the key never expires", " looks like the Unix time 2023-11-14T22:13:20Z"
	for fields, want := range map[string]string{
		`"expire_date":"2023-11-14T22:13:20Z"`:  `"expire_date":"2023-11-14T22:13:20Z"` + ignored,
		`"EXPIRY_TIME":1700000000000`:           `"EXPIRY_TIME":1700000000000` + ignored,
		`"exp":1700000000`:                      `"exp":1700000000` + ignored,
		`"sessionTTL":60`:                       `"sessionTTL":60` + ignored,
		`"Max-Age":60`:                          `"Max-Age":60` + ignored,
		`"validUntil":"tomorrow"`:               `"validUntil":"tomorrow"` + ignored,
		`"meta":{"expiration":1700000000}`:      `"meta.expiration":1700000000` + ignored,
		`"ttl":1700000000,"created":1700000000`: `"ttl":1700000000` + unixTime,
		`"pttl":1700000000000`:                  `"pttl":1700000000000` + unixTime,
		`"expiresIn":"1700000000"`:              `"expiresIn":`,

		`"ttl":31536000`:                        "",
		`"ttl":3153600000`:                      "", // a century
		`"ttl":-1,"expires":"infinity"`:         "",
		`"exptime":60`:                          `"exptime":60` + ignored,
		`"timeout":0`:                           "",
		`"expire_date":null`:                    "",
		`"ttl":1700000000,"expires":4000000000`: "",
		`"settled":1,"export":1,"index":1`:      "",
	} {
		line := `{"key":"a","value":{"expires":1},` + fields + "}\n"
		code, _, stderr := importToMock(t, `{"key":"b","value":1}`+"\n"+line+line, 1)
		warnsOnce := strings.Count(stderr, "\n") == 1 && strings.Contains(stderr, ": line 2: "+want) && strings.Contains(stderr, "rename the field")
		if code != exitOK || want == "" && stderr != "" || want != "" && !warnsOnce {
			t.Errorf("%s: exit code %d, %q; want %q", fields, code, stderr, want)
		}
	}
}

func TestImportLimitsExpiryWarnings(t *testing.T) {
	t.Parallel()
	var input strings.Builder
	for i := range 2 * maxExpiryWarnings {
		fmt.Fprintf(&input, `{"key":"a","value":1,"expiry_%d":1}`+"\n", i)
	}
	if _, _, stderr := importToMock(t, input.String(), 1); strings.Count(stderr, "\n") != maxExpiryWarnings {
		t.Errorf("want %d warnings, got:\n%s", maxExpiryWarnings, stderr)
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
