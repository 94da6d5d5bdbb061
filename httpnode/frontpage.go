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

// pageScripts are the parts of the page's program, in the order in which they run.
const pageScripts = "ask.js keys.js follow.js node.js"

// frontPage is what a browser gets that opens the address of a node. It has nothing of the store in it: its program asks for that like any
// client, with the secret that somebody types in. What users stored reaches the screen as text, and the policy lets nothing run but
// the program. Config.NoPage, or kvnode --no-page, leaves it out: see notFound.
type frontPage struct{ text, policy string }

var loadFrontPage = sync.OnceValue(func() frontPage {
	var program strings.Builder
	program.WriteString("\"use strict\";\n")
	for name := range strings.FieldsSeq(pageScripts) {
		program.WriteString(pageFile(name))
	}
	style := pageFile("style.css")
	return frontPage{
		text: strings.NewReplacer("{{style}}", style, "{{program}}", program.String()).Replace(pageFile("page.html")),
		policy: "default-src 'none'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
			"style-src " + hashOf(style) + "; script-src " + hashOf(program.String()),
	}
})

// pageFile is an embedded file; one that is missing is a mistake in this package.
func pageFile(name string) string {
	text, err := pageFiles.ReadFile("frontpage/" + name)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// hashOf names an element with that content in a policy.
func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// wantsFrontPage tells whether a request is that of a browser whose user has opened the address of the node.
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
