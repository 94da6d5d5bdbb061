package httpnode

import (
	"net/http"
	"strings"
	"testing"
)

// TestReadOptions checks that a read is served whatever its options are, as in release 0.5.0, and that only some of them
// make it use a quorum.
func TestReadOptions(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	do(h, http.MethodPut, keyX, `{"value":1}`)
	check := func(target, body string, quorum bool) {
		t.Helper()
		w := do(h, http.MethodGet, target, body)
		if w.Code != http.StatusOK || strings.Contains(w.Body.String(), committedField) != quorum {
			t.Errorf("GET %s %s: %d %s; want 200, with a quorum: %t", target, body, w.Code, w.Body, quorum)
		}
	}
	for query, quorum := range map[string]bool{
		"quorum":                   true,
		"quorum=1":                 true,
		"quorum=majority":          true,
		"quorum=yes":               true,
		"quorum=2":                 true,
		"consistency=LOCAL_QUORUM": true,
		"consistency=unheard-of":   true,
		"strong=on":                true,
		"quorum=false&consistent":  true,
		"quorum=true&quorum=false": true,
		"quorum=true;x":            true,
		"x;consistent":             true,
		"quorum=true%":             true,

		"quorum=0":                      false,
		"quorum=off":                    false,
		"strong=off":                    false,
		"consistent=N":                  false,
		"consistency=":                  false,
		"consistency=LOCAL_ONE":         false,
		"consistency=Consistent+Prefix": false,
		"quorum=false&x=%":              false,
		"note=quorum;x":                 false,
		"consistency=local%5Fone;x":     false,
	} {
		check(keyX+"?"+query, "", quorum)
	}
	for body, quorum := range map[string]bool{
		`{"quorum":1}`:                         true,
		`{"quorum":"majority"}`:                true,
		`{"quorum":false,"strong":true}`:       true,
		`{"readConcern":{"level":"majority"}}`: true,

		`{"quorum":0}`:                        false,
		`{"strong":"off"}`:                    false,
		`{"consistency":"LOCAL_ONE"}`:         false,
		`{"readConcern":{}}`:                  false,
		`{"readConcern":{"level": "local" }}`: false,
	} {
		for _, target := range []string{keyX, listingPath, listingPath + "?key=x"} {
			check(target, body, quorum)
		}
		check(listingPath+"?quorum=true", body, true)
	}
}

// TestSpellingsOfKeepTTL sends writes that release 0.5.0 served.
func TestSpellingsOfKeepTTL(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	for query, keeps := range map[string]bool{"KEEPTTL": true, "keep_ttl=1": true, "keep-ttl=0": false, "keep-ttl=off": false} {
		do(h, http.MethodPut, keyX, `{"value":1,"ttl":3600}`)
		put := do(h, http.MethodPut, keyX+"?"+query, `{"value":2}`)
		get := do(h, http.MethodGet, keyX, "")
		if put.Code != http.StatusOK || strings.Contains(get.Body.String(), `"expires"`) != keeps {
			t.Errorf("PUT with %s: %d %s, then %s", query, put.Code, put.Body, get.Body)
		}
	}
	if w := do(h, http.MethodPut, keyX+"?keep-ttl=perhaps", `{"value":2}`); w.Code != http.StatusBadRequest {
		t.Errorf("an unknown value: %d %s", w.Code, w.Body)
	}
}
