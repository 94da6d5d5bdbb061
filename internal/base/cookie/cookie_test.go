package cookie

import (
	"fmt"
	"hash/crc32"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

// TestNothingIsForgotten sends concurrent requests and delivers the responses in any order. Each token represents a
// set of letters. At all times, the cookies must cover every letter that a response has returned.
func TestNothingIsForgotten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		kept, err := cookiejar.New(nil)
		if err != nil {
			t.Fatal(err)
		}
		at := &url.URL{Scheme: "http", Host: "store", Path: "/key-value-store/x"}
		received := map[string]bool{}
		var inFlight [][]string // the tokens sent with each request
		for n := range rapid.IntRange(1, 40).Draw(t, "steps") {
			if len(inFlight) == 0 || len(inFlight) < 6 && rapid.Bool().Draw(t, "ask") {
				r := &http.Request{Header: http.Header{}}
				for _, cookie := range kept.Cookies(at) {
					r.AddCookie(cookie)
				}
				inFlight = append(inFlight, RequestTokens(r))
				continue
			}
			i := rapid.IntRange(0, len(inFlight)-1).Draw(t, "which")
			covered := inFlight[i]
			inFlight = slices.Delete(inFlight, i, i+1)
			seen := map[string]bool{}
			if rapid.Bool().Draw(t, "more") {
				seen[string(rune('a'+n%16))] = true
			}
			for _, token := range covered {
				for _, c := range lettersOf(token) {
					seen[string(c)] = true
				}
			}
			header := http.Header{}
			ReplaceTokens(header, new(http.Request), tokensOf(seen), covered)
			kept.SetCookies(at, (&http.Response{Header: header}).Cookies())
			for c := range seen {
				received[c] = true
			}
			has := map[string]bool{}
			for _, cookie := range kept.Cookies(at) {
				for _, c := range lettersOf(cookie.Value) {
					has[string(c)] = true
				}
			}
			if len(has) != len(received) {
				t.Fatalf("the cookies stand for %v, the answers told %v", has, received)
			}
		}
	})
}

// tokensOf returns a token that encodes a set of letters and ends in their checksum, or no token for the empty set.
func tokensOf(seen map[string]bool) []string {
	if len(seen) == 0 {
		return nil
	}
	letters := make([]string, 0, len(seen))
	for c := range seen {
		letters = append(letters, c)
	}
	slices.Sort(letters)
	all := strings.Join(letters, "")
	return []string{fmt.Sprintf("%s.%011x", all, crc32.ChecksumIEEE([]byte(all)))}
}

func lettersOf(token string) string {
	letters, _, _ := strings.Cut(token, ".")
	return letters
}

// TestKeep checks that an existing token is not set again.
func TestKeep(t *testing.T) {
	const one, two = "a-token-of-this-store", "another-token-of-it"
	for _, test := range []struct {
		tokens, covered []string
		want            []string
	}{
		{[]string{one}, nil, []string{"sequitur--this-store=" + one + "; Path=/; HttpOnly; SameSite=Lax"}},
		{[]string{one}, []string{one}, nil},
		{[]string{one}, []string{two, one}, []string{"sequitur-token-of-it=; Path=/; Max-Age=0"}},
		{nil, []string{one}, []string{"sequitur--this-store=; Path=/; Max-Age=0"}},
	} {
		header := http.Header{}
		ReplaceTokens(header, new(http.Request), test.tokens, test.covered)
		if got := header["Set-Cookie"]; !slices.Equal(got, test.want) {
			t.Errorf("%.50q in place of %v: %q, want %q", test.tokens, test.covered, got, test.want)
		}
	}
}

// TestBurst starts with the cookies of 90 concurrent responses. Later responses must fit nginx's buffer, and leave a single cookie.
func TestBurst(t *testing.T) {
	kept, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	at := &url.URL{Scheme: "http", Host: "store", Path: "/"}
	respond := func(n int, sent []string) {
		header := http.Header{}
		ReplaceTokens(header, new(http.Request), []string{fmt.Sprintf("%060d", n)}, sent)
		var text strings.Builder
		if err := header.Write(&text); err != nil || text.Len() > 2048 {
			t.Fatalf("response %d has %d bytes of cookies, want at most 2048: %v", n, text.Len(), err)
		}
		kept.SetCookies(at, (&http.Response{Header: header}).Cookies())
	}
	sent := func() (tokens []string) {
		for _, cookie := range kept.Cookies(at) {
			tokens = append(tokens, cookie.Value)
		}
		return tokens
	}
	for burst := range 3 {
		before := sent()
		for n := range 90 {
			respond(100*burst+n, before)
		}
		if n := len(sent()); n != 90 {
			t.Fatalf("burst %d leaves %d cookies, want 90", burst, n)
		}
	}
	for n := range 3 {
		respond(1000+n, sent())
	}
	if n := len(sent()); n != 1 {
		t.Errorf("%d cookies remain, want 1", n)
	}
}

// TestSent checks that unrelated and damaged cookies are ignored.
func TestSent(t *testing.T) {
	r := &http.Request{Header: http.Header{"Cookie": {`id=3; sequitur--this-store=a-token-of-this-store; sequitur-x=y`, "sequitur--this-store=changed"}}}
	if got := RequestTokens(r); !slices.Equal(got, []string{"a-token-of-this-store"}) {
		t.Errorf("sent: %q", got)
	}
}

// TestSecure checks that a cookie is Secure exactly if the client uses TLS, regardless of the proxy's own connection.
func TestSecure(t *testing.T) {
	for _, test := range []struct {
		url, forwarded string
		secure         bool
	}{{"http://a/", "", false}, {"https://a/", "", true}, {"http://a/", "HTTPS, http", true}, {"https://a/", "http", false}} {
		r, header := httptest.NewRequest(http.MethodGet, test.url, nil), http.Header{}
		r.Header.Set("X-Forwarded-Proto", test.forwarded)
		if ReplaceTokens(header, r, []string{"token"}, nil); strings.HasSuffix(header.Get("Set-Cookie"), "; Secure") != test.secure {
			t.Errorf("%+v: %q", test, header)
		}
	}
}

// TestLongTokens checks that a session advances with tokens of any length, in cookies that a browser keeps.
func TestLongTokens(t *testing.T) {
	jar, _ := cookiejar.New(nil) // never fails
	r := httptest.NewRequest(http.MethodGet, "https://store/", nil)
	for _, length := range []int{MaxTokenLength, MaxTokenLength + 1, 2 * MaxTokenLength, 9000, 50} {
		token, header := fmt.Sprintf("%0*d", length, length), http.Header{}
		ReplaceTokens(header, r, []string{token}, RequestTokens(r))
		header["Set-Cookie"] = slices.DeleteFunc(header["Set-Cookie"], func(line string) bool { return len(line) > 4096 })
		jar.SetCookies(r.URL, (&http.Response{Header: header}).Cookies())
		r.Header.Del("Cookie")
		for _, cookie := range jar.Cookies(r.URL) {
			r.AddCookie(cookie)
		}
		if got := RequestTokens(r); !slices.Equal(got, []string{token}) || len(r.Cookies()) != (length-1)/MaxTokenLength+1 {
			t.Errorf("a token of %d bytes left %d tokens in %d cookies", length, len(got), len(r.Cookies()))
		}
	}
}
