// Package jar keeps what a client has seen in cookies, for clients that keep cookies and know nothing of causal-metadata.
//
// A cookie is never changed: its name is made from the token in it. An answer adds a cookie for what it covers, and removes those
// that came with its request, which it covers too. So answers may arrive in any order, and what one of them told is not lost to
// another one that was under way at the same time: the next request sends the cookies of both.
package jar

import (
	"hash/crc32"
	"net/http"
	"slices"
	"strings"
)

const (
	prefix = "sequitur-"
	// nameSuffixLen is how many characters of a token name its cookie: its last ones, which have its MAC.
	nameSuffixLen = 11
	// MaxToken is the longest token that fits: browsers keep up to 4,096 bytes of a cookie, its attributes included.
	MaxToken = 4000
	// maxDeleted limits the cookies that one response deletes, at 54 bytes each. By default nginx fails with 502 if the headers of a
	// response exceed 4 KiB, and the client would then never get rid of its cookies.
	maxDeleted = 32
)

// Sent returns the tokens that came with a request as cookies.
func Sent(r *http.Request) (tokens []string) {
	if len(r.Header["Cookie"]) == 0 {
		return nil
	}
	for _, cookie := range r.Cookies() {
		if strings.HasPrefix(cookie.Name, prefix) && cookie.Name == name(cookie.Value) {
			tokens = append(tokens, cookie.Value)
		}
	}
	return tokens
}

// optInCookie is the cookie of a client that has seen nothing yet, and wants to be told.
const optInCookie = prefix + "session"

// Wants tells whether a client keeps its session in cookies, be they good or bad ones.
func Wants(r *http.Request) bool {
	return len(r.Header["Cookie"]) > 0 && slices.ContainsFunc(r.Cookies(), func(c *http.Cookie) bool { return strings.HasPrefix(c.Name, prefix) })
}

// Begin has the client keep its session in cookies from now on.
func Begin(header http.Header, r *http.Request) {
	header.Add("Set-Cookie", optInCookie+"=cookie"+attributes(r))
}

// attributes are those of a cookie for the sender of a request. A client that speaks TLS sends it back
// by TLS alone. Behind a proxy, the proxy knows what the client speaks.
func attributes(r *http.Request) string {
	const always = "; Path=/; HttpOnly; SameSite=Lax"
	scheme, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Proto"), ",")
	if strings.EqualFold(scheme, "https") || scheme == "" && r.TLS != nil {
		return always + "; Secure"
	}
	return always
}

// Keep has the client keep some tokens, in place of those that came with its request, which they cover. If one does not fit, the
// client keeps what it has.
func Keep(header http.Header, r *http.Request, tokens, sent []string) {
	if slices.ContainsFunc(tokens, func(token string) bool { return len(token) > MaxToken }) {
		return
	}
	for _, token := range tokens {
		if !slices.Contains(sent, token) {
			header.Add("Set-Cookie", name(token)+"="+token+attributes(r))
		}
	}
	covered := slices.DeleteFunc(slices.Clone(sent), func(old string) bool { return slices.Contains(tokens, old) })
	if len(covered) > maxDeleted {
		// The choice depends on the new tokens, so that concurrent responses delete different cookies.
		first := int(crc32.ChecksumIEEE([]byte(strings.Join(tokens, ",")))>>1) % len(covered)
		covered = slices.Concat(covered[first:], covered[:first])[:maxDeleted]
	}
	for _, old := range covered {
		header.Add("Set-Cookie", name(old)+"=; Path=/; Max-Age=0")
	}
}

func name(token string) string { return prefix + token[max(0, len(token)-nameSuffixLen):] }
