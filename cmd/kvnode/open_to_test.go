package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseNetworks(t *testing.T) {
	const want = "[10.0.0.0/24 10.1.0.7/32 fd00::/8 fd00::1/128 0.0.0.0/0]"
	if got, ok := parseNetworks(strings.Fields("10.0.0.0/24 10.1.0.7 fd00::/8 fd00::1 0.0.0.0/0")); !ok || fmt.Sprint(got) != want {
		t.Errorf("got %v, %v; want %s", got, ok, want)
	}
}

func TestInvalidOpenTo(t *testing.T) {
	for _, value := range []string{"*", "true", "node1", "0.0.0.0", "10.0.0.0/33", "10.0.0.1:8085", "::ffff:10.0.0.1", "fe80::1%eth0"} {
		code, _, stderr := execute(t.Context(), []string{"IN_MEMORY=true", "OPEN_TO=" + value})
		if code != exitUsage || !strings.Contains(stderr, fmt.Sprintf("OPEN_TO is %q; IP addresses or networks", value)) {
			t.Errorf("%s: exit code %d, %s", value, code, stderr)
		}
	}
}
