//go:build linux

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
)

// featureRequest uses a feature of release 0.7.0 in a form that earlier releases reject. The requests apply to the key
// feature/a/b, whose value is 7, and {revision} stands for its revision.
type featureRequest struct {
	method, path, body string
	want               string // a part of the response after the upgrade
}

const featureKey = keysPath + "feature/a/b"

var featureRequests = []featureRequest{
	{"GET", api.ListingPath + "?prefix=feature/&delimiter=/", "", `"prefixes":["feature/a/"]`},
	{"POST", transactionsPath, `{"changes":[{"key":"feature/a/b","value":8,"if-revision":"{revision}"}]}`, `"existed":true`},
	{"POST", transactionsPath, `{"changes":[{"key":"feature/a/b","delete":true,"previous":true}]}`, `"previous":8`},
	{"PUT", "/key-value-store-bytes/feature/a/b?quorum=true", "\x89PNG", `"replaced":false`},
}

// wantFeaturesRefused checks that an upgraded node and an old one refuse the features of 0.7.0, and write nothing.
func (m *mixedCluster) wantFeaturesRefused(t *testing.T, upgraded, old int) {
	t.Helper()
	m.do(t, upgraded, "PUT", featureKey, `"value":7,`, 201)
	for _, r := range featureRequests {
		body := strings.ReplaceAll(r.body, "{revision}", "1")
		if a := m.request(t, upgraded, r.method, r.path, body); a.Status != 503 || a.Members["needs"] != "release" {
			t.Errorf("%s %s %q at an upgraded node: %v, want 503 for the release", r.method, r.path, body, a)
		}
		if a := m.request(t, old, r.method, r.path, body); a.Status != 400 && a.Status != 404 {
			t.Errorf("%s %s %q at an old node: %v, want 400 or 404", r.method, r.path, body, a)
		}
	}
	for i := range m.Addresses {
		key := m.do(t, i, "GET", featureKey, "", 200)
		page := m.do(t, i, "GET", api.ListingPath+"?prefix=feature/&values=true", "", 200, "Prefer", "revisions")
		if key.Revision() != "" || !strings.Contains(page.Text, `"value":7}`) {
			t.Errorf("node %d returns the revision %q and the page %v, want the value 7 without a revision", i+1, key.Revision(), page)
		}
	}
}

// wantFeaturesServed sends the requests of wantFeaturesRefused again, after the upgrade.
func (m *mixedCluster) wantFeaturesServed(t *testing.T) {
	t.Helper()
	revision := m.do(t, 0, "GET", featureKey, "", 200).Revision()
	for i, r := range featureRequests {
		body := strings.ReplaceAll(r.body, "{revision}", revision)
		a := m.request(t, i, r.method, r.path, body, api.TokenHeader, m.token, "Idempotency-Key", fmt.Sprint("feature", i))
		if a.Status > 201 || !strings.Contains(a.Text, r.want) {
			t.Errorf("%s %s %q: %v, want %s", r.method, r.path, body, a, r.want)
		}
	}
}
