package httpnode

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/auth"
)

func TestStreamOfKeysResumesOnlyItsOwnIDs(t *testing.T) {
	t.Parallel()
	n, address := serveNode(t, nil, Config{})
	do(n.Handler(), "PUT", keyPathPrefix+"a", `{"value":1}`)
	firstEvent := func(query, id string) string {
		return readUntil(t, openStream(t, http.DefaultClient, "http://"+address+listingPath+"?"+query, "Last-Event-ID", id), "\n\n")
	}
	for _, test := range []struct {
		from, to string
		resumes  bool
	}{
		{"key=a&key=b", "key=b&key=a&key=a", true},
		{"key=b", "key=a&key=b", false},
		{"key=ab", "key=a&key=b", false},
		{"prefix=b", "key=a", false},
		{"key=b", "prefix=a", false},
	} {
		id := strings.Fields(firstEvent(test.from, ""))[1]
		if text := firstEvent(test.to, id); strings.Contains(text, `"all":true,"entries":[{"key":"a"`) == test.resumes {
			t.Errorf("%+v: %q", test, text)
		}
	}
}

func TestStreamOfKeysNeedsEachPermission(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	authority, cert, key := issueCert(t)
	allow := func(prefixes string) string {
		return writeTestFile(t, dir, "clients", fmt.Appendf(nil, "app %s read,write %s\n", auth.HashSecret("s"), prefixes))
	}
	_, address := serveNode(t, nil, Config{Doors: Security{
		CertFile:    writeTestFile(t, dir, "cert", cert),
		KeyFile:     writeTestFile(t, dir, "key", key),
		ClientsFile: allow("a b c"),
	}})
	client, base := tlsClient(t, authority.PEM, true), "https://"+address
	open := func(query string) *http.Response {
		return openStream(t, client, base+listingPath+"?"+query, "Authorization", "Bearer s")
	}
	for query, want := range map[string]int{"key=a&key=d": 403, "key=a&prefix=d": 400} {
		if r := open(query); r.StatusCode != want {
			t.Errorf("%s: %s, want %d", query, r.Status, want)
		}
	}
	if status, err := httpStatus(client, "POST", base+watchPath, `{"keys":["a","d"]}`, "s"); status != 403 {
		t.Errorf("a forbidden key in the body: %d, %v", status, err)
	}
	revoked, kept := open("key=a&key=b&key=c"), open("key=a&key=c")
	readUntil(t, revoked, `"all":true`)
	allow("a c")
	readUntil(t, revoked, "")
	if _, err := httpStatus(client, "PUT", base+keyPathPrefix+"c", `{"value":"news"}`, "s"); err != nil {
		t.Fatal(err)
	}
	readUntil(t, kept, "news")
}
