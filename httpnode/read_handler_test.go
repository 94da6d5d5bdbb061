package httpnode

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

func TestReadOfManyKeys(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	var keys []string
	for i := range maxPageKeys + 1 {
		keys = append(keys, fmt.Sprintf(`"user/%036d"`, i))
	}
	value := `"` + strings.Repeat("v", 1000) + `"` // the values need several parts
	for i := 0; i < maxPageKeys; i += 10 {
		do(h, "PUT", keyPathPrefix+strings.Trim(keys[i], `"`), `{"value":`+value+`}`)
	}
	for _, quorum := range []bool{false, true} {
		w := do(h, "POST", readPath, fmt.Sprintf(`{"keys":[%s],"quorum":%t}`, strings.Join(keys[:maxPageKeys], ","), quorum), "Prefer", "tags")
		var got struct {
			Entries   []struct{ Tag string }
			Committed bool
		}
		if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || len(got.Entries) != maxPageKeys/10 || got.Entries[0].Tag == "" || got.Committed != quorum {
			t.Errorf("quorum %t: %d with %d entries: %.200s", quorum, w.Code, len(got.Entries), w.Body)
		}
	}
	for body, status := range map[string]int{
		strings.Join(keys, ","):                           http.StatusBadRequest,
		`{"url":"%FF%00%FE%01sq%00%FFabc"}`:               http.StatusBadRequest,
		`"` + strings.Repeat("k", maxReadBodyBytes) + `"`: http.StatusRequestEntityTooLarge,
	} {
		if w := do(h, "POST", readPath, `{"keys":[`+body+`]}`); w.Code != status {
			t.Errorf("%.50s: %d %s, want %d", body, w.Code, w.Body, status)
		}
	}
}

func TestPermissionsOfRead(t *testing.T) {
	secret := auth.NewSecret()
	line := "app " + auth.HashSecret(secret)
	file := writeTestFile(t, t.TempDir(), "clients", []byte(line+" read a/ b/\n"+line+" write w/\n"))
	var asked []core.Request
	h := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusShardDown}, &asked), Config{Doors: Security{ClientsFile: file}}).Handler()
	for keys, allowed := range map[string]bool{`"a/1","a/2"`: true, `"a/1","b/1"`: true, `"a/1","w/1"`: false, `"a/1","a"`: false} {
		asked = nil
		w := do(h, "POST", readPath, `{"keys":[`+keys+`]}`, "Authorization", "Bearer "+secret)
		if (w.Code != http.StatusForbidden) != allowed || (len(asked) > 0) != allowed {
			t.Errorf("%s: %d %s", keys, w.Code, w.Body)
		}
	}
}

// The next links of a listing keep its bounds and its order.
func TestNextLinksOfRanges(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	all := []string{"a", "p", "p1", "p2", "p3", "q"}
	for _, key := range all {
		do(h, "PUT", keyPathPrefix+key, `{"value":1}`)
	}
	bounds := append([]string{""}, all...)
	for i := range 4 * len(bounds) * len(bounds) {
		prefix, reverse, after, end := "p"[:i%2], i%4 >= 2, bounds[i/4%len(bounds)], bounds[i/4/len(bounds)]
		want := slices.DeleteFunc(slices.Clone(all), func(k string) bool { return !strings.HasPrefix(k, prefix) || k <= after || end != "" && k >= end })
		if reverse {
			slices.Reverse(want)
		}
		var got []string
		first := fmt.Sprintf("%s?limit=1&prefix=%s&reverse=%t&after=%s&end=%s", listingPath, prefix, reverse, after, end)
		for next := first; next != "" && len(got) <= len(all); {
			var page struct {
				Keys []string
				Next string
			}
			if w := do(h, "GET", next, ""); w.Code != http.StatusOK || json.Unmarshal(w.Body.Bytes(), &page) != nil {
				t.Fatalf("%s: %d %s", next, w.Code, w.Body)
			}
			got, next = append(got, page.Keys...), page.Next
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s lists %q, want %q", first, got, want)
		}
	}
}
