package httpnode

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"net/http"
	"strings"
	"sync"
)

//go:embed frontpage
var pageFiles embed.FS

// pageScripts lists the page's scripts in execution order.
const pageScripts = "api.js keys.js follow.js node.js"

// frontPage is the web page served to browsers at the node's root URL. The HTML contains no stored data; its script
// fetches the data through the HTTP API, with a secret that the user enters. Stored data is rendered only as text, and
// the Content-Security-Policy allows no other script. Config.NoPage (kvnode --no-page) disables the page; see
// serveNotFound.
type frontPage struct{ text, policy string }

var loadFrontPage = sync.OnceValue(func() frontPage {
	var program strings.Builder
	program.WriteString("\"use strict\";\n")
	for name := range strings.FieldsSeq(pageScripts) {
		program.WriteString(mustReadPageFile(name))
	}
	style := mustReadPageFile("style.css")
	return frontPage{
		text: strings.NewReplacer("{{style}}", style, "{{program}}", program.String()).Replace(mustReadPageFile("page.html")),
		policy: "default-src 'none'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
			"style-src " + cspHashSource(style) + "; script-src " + cspHashSource(program.String()),
	}
})

// mustReadPageFile returns an embedded file. It panics if the file is missing, which is a bug in this package.
func mustReadPageFile(name string) string {
	text, err := pageFiles.ReadFile("frontpage/" + name)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// cspHashSource returns the Content-Security-Policy hash source for an inline element with the given content.
func cspHashSource(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// wantsFrontPage reports whether r is a browser's request for the root URL.
func wantsFrontPage(r *http.Request) bool {
	return r.URL.Path == "/" && (r.Method == http.MethodGet || r.Method == http.MethodHead) && strings.Contains(r.Header.Get("Accept"), "text/html")
}

func (p frontPage) serve(w http.ResponseWriter) {
	header := w.Header()
	header.Set("Content-Type", "text/html; charset=utf-8")
	header.Set("Content-Security-Policy", p.policy)
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Referrer-Policy", "no-referrer")
	header.Set("Cache-Control", "no-cache")
	header.Set("Vary", "Accept")
	_, _ = w.Write([]byte(p.text)) // an error means that the client is gone
}
