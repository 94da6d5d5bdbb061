package scenario

import (
	"cmp"
	"net/url"
	"regexp"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/hurl"
)

var (
	// urlStart captures the scheme, the user and the server of a URL.
	urlStart = regexp.MustCompile(`^(?:([^/?]*)://)?(?:([^/?]*)@)?([^/?]*)`)
	// undefinedServer matches a server that is one undefined variable, with an optional port.
	undefinedServer = regexp.MustCompile(`^\{\{[^{}]+\}\}(:.*)?$`)
	dotSegment      = regexp.MustCompile(`^[^?]*/\.\.?($|[/?])`)
	blankOrControl  = regexp.MustCompile(`[\x00-\x20\x7f]`)
)

// url returns the template of a URL's path and query, and its credentials as "user:password" or "".
func (t *translator) url(source hurl.Template) (path, credentials string) {
	at := source[0].Pos
	for _, part := range source {
		if part.Kind == hurl.Expression {
			t.fail(part.Pos, "%s is not supported in a URL; a placeholder must have no filters or arguments", part.Text)
		}
	}
	origin, undefined, rest := t.splitOrigin(source)
	m := urlStart.FindStringSubmatch(origin)
	scheme := strings.ToLower(m[1])
	user := m[2]
	server := m[3]
	switch {
	case scheme != "" && scheme != "http" && scheme != "https" && !strings.Contains(scheme, "{{"):
		t.fail(at, "the scheme %s is not supported", scheme)
	case scheme == "" && origin != "" && source[0].Kind != hurl.Variable:
		t.fail(at, "want a URL that starts with http://, https://, {{host}} or a slash")
	case len(undefined) == 0:
	case strings.Contains(user, "{{"):
		t.scope.use(undefined[0])
	case scheme == "" && !undefinedServer.MatchString(server), len(rest) == 0 && server != "{{host}}":
		t.scope.use(undefined[len(undefined)-1]) // it may hold a part of the path
	}
	t.server = cmp.Or(t.server, server)
	if server != "" && server != t.server {
		t.warn(at, "this URL names another server than an earlier one; try sends all requests to the service")
	}
	path, _, _ = strings.Cut(t.scope.expand(rest, ""), "#")
	switch {
	case blankOrControl.MatchString(path):
		t.fail(at, "a space or control character in a URL is not supported; percent-encode it, or use [Query]")
	case dotSegment.MatchString(path):
		t.warn(at, "try sends the path segments . and .. as they are; Hurl would resolve them")
	}
	if user != "" {
		name, password, _ := strings.Cut(user, ":")
		var err error
		if credentials, err = url.PathUnescape(name + ":" + password); err != nil {
			t.fail(at, "the user in the URL has an invalid percent escape")
		}
	}
	return "/" + strings.TrimPrefix(path, "/"), credentials
}

// splitOrigin splits a URL before its path. The variables in the origin need not be defined, because try supplies the
// server; they stay in the text.
func (t *translator) splitOrigin(source hurl.Template) (origin string, undefined, rest hurl.Template) {
	for i, part := range source {
		if part.Kind == hurl.Variable {
			b, found := t.scope.lookup(part)
			if b.dynamic {
				t.fail(part.Pos, "{{%s}} is not supported before the first slash of a URL's path, because its value varies", part.Text)
			}
			if !found {
				undefined = append(undefined, part)
				b.text = "{{" + part.Text + "}}"
			}
			part.Kind = hurl.Escape
			part.Text = b.text
		}
		origin += part.Text
		if n := len(urlStart.FindString(origin)); n < len(origin) {
			part.Text = origin[n:]
			return origin[:n], undefined, append(hurl.Template{part}, source[i+1:]...)
		}
	}
	return origin, undefined, nil
}
