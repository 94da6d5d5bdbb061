package httpnode

import (
	"net/http"
	"strings"
	"testing"
)

// TestReadOptions checks which options make a read use a quorum.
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
		"quorum":             true,
		"Quorum=TRUE":        true,
		"quorum=majority":    true,
		"consistent":         true,
		"consistency=strong": true,

		"quorum=false":          false,
		"quorum=off":            false,
		"consistent=eventual":   false,
		"consistency=LOCAL_ONE": false,
	} {
		check(keyX+"?"+query, "", quorum)
	}
	for body, quorum := range map[string]bool{`{"quorum":true}`: true, `{"quorum":"true"}`: true, `{"quorum":false}`: false, `{"quorum":null}`: false} {
		for _, target := range []string{keyX, listingPath, listingPath + "?key=x&_=1"} {
			check(target, body, quorum)
		}
	}
	check(keyX, `{"consistent":true}`, true)
	for _, test := range [][3]string{
		{keyX + "?quorum=flase", ``, `is \"flase\"`},
		{keyX + "?quorum=false&consistent", ``, "given twice"},
		{keyX, `{"read-concern":{"level":"majority"}}`, "quorum=true or quorum=false is expected"},
		{listingPath, `{"quorum":"majority"}`, "must be true or false"},
		{listingPath + "?quorum=true", `{"quorum":false}`, "given twice"},
	} {
		wantStatusAndText(t, do(h, http.MethodGet, test[0], test[1]), http.StatusBadRequest, test[2])
	}
}

func TestSpellingsOfKeepTTL(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	for query, keeps := range map[string]bool{"KEEP-TTL": true, "keep-ttl=1": true, "keep-ttl=0": false, "keep-ttl=off": false} {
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
