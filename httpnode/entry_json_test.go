package httpnode

import (
	"strings"
	"testing"
)

func TestPreferTags(t *testing.T) {
	n := realNode(t, Config{})
	do(n.Handler(), "PUT", keyX, `{"value":1}`)
	for header, want := range map[string]bool{
		"tags": true, "Tags ; v=1": true, `tags=""`: true, `wait=5, tags;a="b,c"`: true, `a="\",", tags`: true,
		"": false, "tags=no": false, "tagsx": false, "wait=5;tags": false, `a="b,tags,c"`: false,
	} {
		w := do(n.Handler(), "GET", listingPath+"?key=x", "", "Prefer", header)
		if w.Code != 200 || strings.Contains(w.Body.String(), `"tag":`) != want {
			t.Errorf("Prefer: %s: got %d %s, want a tag: %t", header, w.Code, w.Body, want)
		}
	}
}
