// Package cookie stores a session's tokens in cookies, for HTTP clients that support cookies but not causal-metadata.
//
// A cookie is never overwritten, because its name is derived from its token. A response adds a cookie for its own
// token and deletes the cookies that came with the request, which that token covers. Responses may therefore arrive
// in any order. Concurrent responses cannot overwrite each other's tokens, and the next request sends the cookies of
// both.
package cookie

import (
	"hash/crc32"
	"net/http"
	"slices"
	"strings"
)

const (
	prefix = "sequitur-"
	// nameSuffixLen is the number of trailing token characters, which encode the MAC, that go into the cookie's name.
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

// optInCookie is the name of the cookie that marks a client that uses cookie sessions but may have no token yet.
const optInCookie = prefix + "session"

// Wants reports whether the client keeps its session in cookies, whether or not they are valid.
func Wants(r *http.Request) bool {
	return len(r.Header["Cookie"]) > 0 && slices.ContainsFunc(r.Cookies(), func(c *http.Cookie) bool { return strings.HasPrefix(c.Name, prefix) })
}

// Begin sets the cookie that makes the client keep its session in cookies from now on.
func Begin(header http.Header, r *http.Request) {
	header.Add("Set-Cookie", optInCookie+"=cookie"+attributes(r))
}

// attributes returns the cookie attributes for the client that sent r. If the client uses TLS, the cookie is Secure.
// Behind a proxy, X-Forwarded-Proto indicates whether it does.
func attributes(r *http.Request) string {
	const always = "; Path=/; HttpOnly; SameSite=Lax"
	scheme, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Proto"), ",")
	if strings.EqualFold(scheme, "https") || scheme == "" && r.TLS != nil {
		return always + "; Secure"
	}
	return always
}

// Keep sets cookies for tokens and deletes those for sent, the tokens of the request, which tokens must cover. If a
// token is too long for a cookie, Keep leaves all cookies unchanged.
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
