// Package cookie stores a session's causal consistency tokens in cookies, for HTTP clients that support cookies but do
// not pass causal-metadata themselves.
//
// A cookie is never overwritten, because its name is derived from its token. A response adds a cookie for its own
// token, and deletes the cookies that came with the request, which the new token supersedes. Responses may therefore
// arrive in any order. Concurrent responses cannot overwrite each other's tokens, and the next request sends the
// cookies of both.
package cookie

import (
	"hash/crc32"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

const (
	namePrefix = "sequitur-"
	// nameSuffixLen is the number of characters from the end of a token that go into its cookie's name. They encode the
	// token's MAC, so they differ between tokens.
	nameSuffixLen = 11
	// MaxTokenLength is the length in bytes of the longest token that fits into a cookie. Browsers keep up to 4,096
	// bytes of a cookie, including its attributes. A longer token continues in further cookies.
	MaxTokenLength = 4000
	// maxDeletedCookies limits how many cookies one response deletes; each takes 54 bytes of header. By default nginx
	// fails with 502 if the headers of a response exceed 4 KiB, and the client would then never get rid of its cookies.
	maxDeletedCookies = 32
)

// RequestTokens returns the tokens that came with a request as cookies.
func RequestTokens(r *http.Request) (tokens []string) {
	if len(r.Header["Cookie"]) == 0 {
		return nil
	}
	cookies := r.Cookies()
	for _, cookie := range cookies {
		token := cookie.Value
		for part := 1; len(token) == part*MaxTokenLength; part++ {
			name := partName(cookie.Name, part)
			if i := slices.IndexFunc(cookies, func(c *http.Cookie) bool { return c.Name == name }); i >= 0 {
				token += cookies[i].Value
			}
		}
		if strings.HasPrefix(cookie.Name, namePrefix) && cookie.Name == cookieNameForToken(token) {
			tokens = append(tokens, token)
		}
	}
	return tokens
}

// optInCookie is the name of the cookie that marks a client that uses cookie sessions but may have no token yet.
const optInCookie = namePrefix + "session"

// UsesCookieSession reports whether the request has any of this package's cookies, valid or not, which means that the
// client keeps its session in cookies.
func UsesCookieSession(r *http.Request) bool {
	return len(r.Header["Cookie"]) > 0 && slices.ContainsFunc(r.Cookies(), func(c *http.Cookie) bool { return strings.HasPrefix(c.Name, namePrefix) })
}

// SetOptInCookie sets the cookie that makes the client keep its session in cookies from now on.
func SetOptInCookie(header http.Header, r *http.Request) {
	header.Add("Set-Cookie", optInCookie+"=cookie"+cookieAttributes(r))
}

// cookieAttributes returns the cookie attributes for the client that sent r. If the client uses TLS, the cookie is
// Secure. Behind a proxy, X-Forwarded-Proto indicates whether it does.
func cookieAttributes(r *http.Request) string {
	const always = "; Path=/; HttpOnly; SameSite=Lax"
	scheme, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Proto"), ",")
	if strings.EqualFold(scheme, "https") || scheme == "" && r.TLS != nil {
		return always + "; Secure"
	}
	return always
}

// ReplaceTokens adds Set-Cookie headers that store each of tokens in a cookie, and that delete the cookies that came
// with the request, whose tokens are listed in sent. The new tokens must include all causal dependencies of the sent
// ones.
func ReplaceTokens(header http.Header, r *http.Request, tokens, sent []string) {
	for _, token := range tokens {
		if !slices.Contains(sent, token) {
			forEachPart(token, func(name, value string) { header.Add("Set-Cookie", name+"="+value+cookieAttributes(r)) })
		}
	}
	covered := slices.DeleteFunc(slices.Clone(sent), func(old string) bool { return slices.Contains(tokens, old) })
	if len(covered) > maxDeletedCookies {
		// Only maxDeletedCookies cookies can be deleted. Choose them by a hash of the new tokens, so that concurrent
		// responses delete different ones.
		first := int(crc32.ChecksumIEEE([]byte(strings.Join(tokens, ",")))>>1) % len(covered)
		covered = slices.Concat(covered[first:], covered[:first])[:maxDeletedCookies]
	}
	for _, old := range covered {
		forEachPart(old, func(name, _ string) { header.Add("Set-Cookie", name+"=; Path=/; Max-Age=0") })
	}
}

func cookieNameForToken(token string) string {
	return namePrefix + token[max(0, len(token)-nameSuffixLen):]
}

// forEachPart calls f for each cookie that stores a part of token.
func forEachPart(token string, f func(name, value string)) {
	for at := 0; at < len(token); at += MaxTokenLength {
		f(partName(cookieNameForToken(token), at/MaxTokenLength), token[at:min(at+MaxTokenLength, len(token))])
	}
}

func partName(first string, part int) string {
	if part == 0 {
		return first
	}
	return first + "." + strconv.Itoa(part)
}
