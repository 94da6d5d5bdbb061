package httpnode

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

// cookieClient is a client that keeps cookies and has no other state.
type cookieClient map[string]string

func (v cookieClient) do(h http.Handler, method, target, body string) *httptest.ResponseRecorder {
	var header []string
	for name, value := range v {
		header = append(header, "Cookie", name+"="+value)
	}
	w := do(h, method, target, body, header...)
	for _, cookie := range w.Result().Cookies() {
		if v[cookie.Name] = cookie.Value; cookie.MaxAge < 0 {
			delete(v, cookie.Name)
		}
	}
	return w
}

// token returns the value of the client's only cookie.
func (v cookieClient) token(t *testing.T) string {
	t.Helper()
	if len(v) != 1 {
		t.Fatalf("cookies: %v, want one", v)
	}
	for _, token := range v {
		return token
	}
	return ""
}

// TestCookies checks that a session continues through cookies alone, and that only clients that request a cookie get
// one.
func TestCookies(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	v := cookieClient{"theme": "dark"}
	if w := v.do(h, "PUT", "/key-value-store/a", `{"value":1}`); w.Code != 201 || len(v) != 1 {
		t.Fatalf("%d, and the cookies are %v", w.Code, v)
	}
	delete(v, "theme")
	first := tokenOf(t, v.do(h, "PUT", "/key-value-store/a?session=cookie", `{"value":1}`))
	if v.token(t) != first {
		t.Errorf("the cookies are %v, want %s", v, first)
	}
	second := tokenOf(t, v.do(h, "PUT", "/key-value-store/b", `{"value":2}`))
	if second == first || v.token(t) != second {
		t.Errorf("the cookies are %v, want %s", v, second)
	}
	for _, path := range []string{"/key-value-store/a", "/key-value-store/none", "/key-value-store-keys"} {
		if got := tokenOf(t, v.do(h, "GET", path, "")); got != second || v.token(t) != second {
			t.Errorf("%s is answered with %s, want %s; cookies %v", path, got, second, v)
		}
	}
	late := cookieClient{}
	if late.do(h, "GET", "/key-value-store-keys?session=cookie", ""); late.token(t) != second {
		t.Errorf("a listing gives %v, want %s", late, second)
	}
}

// TestForeignCookies checks that cookies from another cluster and corrupt cookies are ignored, and that metadata in
// the body overrides cookies.
func TestForeignCookies(t *testing.T) {
	other, h := realNode(t, Config{}).Handler(), realNode(t, Config{}).Handler()
	v := cookieClient{}
	old := tokenOf(t, v.do(other, "PUT", "/key-value-store/a?session=cookie", `{"value":1}`))
	own := tokenOf(t, do(h, "PUT", "/key-value-store/a", `{"value":2}`))
	for _, bad := range []string{old, own[:13] + "__" + own[15:]} {
		v = cookieClient{"sequitur-" + bad[len(bad)-11:]: bad}
		if w := v.do(h, "PUT", "/key-value-store/b", `{"value":3}`); w.Code >= 400 || len(v) != 2 {
			t.Errorf("%d %s; cookies %v, want the bad one and a new one", w.Code, w.Body, v)
		}
	}
	if w := v.do(h, "GET", "/key-value-store/none", `{"causal-metadata":""}`); tokenOf(t, w) != "" || len(v) != 2 {
		t.Errorf("%s; cookies %v", w.Body, v)
	}
	if w := v.do(h, "GET", "/key-value-store/none", `{"causal-metadata":null}`); tokenOf(t, w) == "" {
		t.Errorf("null overrides the cookies %v: %s", v, w.Body)
	}
	wantJSON(t, v.do(h, "GET", "/key-value-store-keys?session=yes", ""), 400, `{"error":"session is \"yes\"; cookie is expected","message":"Error in GET"}`)
}

// TestCookiesBegin checks that a session continues in cookies if it starts without a token, if its only cookie is
// corrupt, and if it sends its own metadata.
func TestCookiesBegin(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	for name, begin := range map[string]func(v cookieClient){
		"nothing there": func(v cookieClient) { v.do(h, "GET", "/key-value-store/none?session=cookie", "") },
		"damaged":       func(v cookieClient) { v["sequitur-x"] = "y" },
	} {
		for _, body := range []string{`{"value":1}`, `{"value":1,"causal-metadata":""}`} {
			v := cookieClient{}
			begin(v)
			token := tokenOf(t, v.do(h, "PUT", "/key-value-store/a", body))
			if !slices.Contains(slices.Collect(maps.Values(v)), token) {
				t.Errorf("%s, then %s: the cookies are %v, want %s among them", name, body, v, token)
			}
		}
	}
}
