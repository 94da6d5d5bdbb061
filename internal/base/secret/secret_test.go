package secret

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"html"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

// TestSources checks that a secret from each source is masked in a text that gives no hint of it.
func TestSources(t *testing.T) {
	const key = "Zq7Xw4Vk9J"
	basic := base64.StdEncoding.EncodeToString([]byte("admin:" + key))
	sources := map[string]func(*Set){
		"setting with any name": func(s *Set) { s.AddSetting("", "STRIPE", key) },
		"URL":                   func(s *Set) { s.AddSetting("", "BROKER_URL", "amqp://app:"+key+"@broker/") },
		"URL without a user":    func(s *Set) { s.AddSetting("", "REDIS_URL", "redis://:"+key+"@cache:6379") },
		"URL with a key":        func(s *Set) { s.AddSetting("", "SENTRY_DSN", "https://"+key+"@sentry.example.com/1") },
		"escaped in a URL":      func(s *Set) { s.AddSetting("", "DB_URL", "postgres://app:%5A"+key[1:]+"@db/app") },
		"MySQL DSN":             func(s *Set) { s.AddSetting("", "DSN", "app:"+key+"@tcp(db:3306)/app") },
		"Postgres DSN":          func(s *Set) { s.AddSetting("", "DSN", "host=db password="+key+" dbname=app") },
		"header in a setting":   func(s *Set) { s.AddSetting("", "AUTH_HEADER", "Bearer "+key) },
		"users in a setting":    func(s *Set) { s.AddSetting("", "BASIC_AUTH_USERS", "admin:"+key) },
		"user with an @":        func(s *Set) { s.AddSetting("", "UPSTREAM_URL", "amqp://me@corp:"+key+"@broker/x") },
		"Oracle DSN":            func(s *Set) { s.AddSetting("", "DB_DSN", "scott/"+key+"@db:1521/x") },
		"short key in a path":   func(s *Set) { s.AddSetting("", "WEBHOOK_URL", "https://example.com/ping/"+key) },
		"entry":                 func(s *Set) { s.AddConfigEntry("", "DATABASE_PASSWORD", key) },
		"process":               func(s *Set) { s.AddEnvironment([]string{"PGPASSWORD=" + key}) },
		"flag":                  func(s *Set) { s.AddArguments("", []string{"-db-pass", key}) },
		"flag with =":           func(s *Set) { s.AddArguments("", []string{"--token=" + key}) },
		"unknown header":        func(s *Set) { s.AddRequest("", "/", "X-Tenant: "+key+"\n", "") },
		"bearer token":          func(s *Set) { s.AddRequest("", "/", "Authorization: Bearer "+key+"\n", "") },
		"basic authentication":  func(s *Set) { s.AddRequest("", "/", "Authorization: Basic "+basic+"\n", "") },
		"cookie":                func(s *Set) { s.AddRequest("", "/", "Cookie: lang=en; user="+key+"\n", "") },
		"query":                 func(s *Set) { s.AddRequest("", "/a?page=1&k="+key, "", "") },
		"JSON":                  func(s *Set) { s.AddRequest("", "/", "", `{"a":{"clientSecret": "`+key+`"}}`) },
		"JSON list":             func(s *Set) { s.AddRequest("", "/", "", `{"tokens":["a", "`+key+`"]}`) },
		"form":                  func(s *Set) { s.AddRequest("", "/", "", "user=a&pw="+key+"&b=1") },
		"XML":                   func(s *Set) { s.AddRequest("", "/", "", "<password>"+key+"</password>") },
		"multipart":             func(s *Set) { s.AddRequest("", "/", "", "name=\"password\"\r\n\r\n"+key+"\r\n--x") },
		"curl -u":               func(s *Set) { s.AddText("", "curl --bad -sSu admin:"+key) },
		"curl -b":               func(s *Set) { s.AddText("", "curl -b 'a=1; b="+key) },
		"curl -H":               func(s *Set) { s.AddText("", `curl -H "X-Tenant `+key+`"`) },
		"curl for cmd":          func(s *Set) { s.AddText("", `curl --data-raw ^"^{^\^"password^\^":^\^"`+key+`^\^"^}^"`) },
		"private key": func(s *Set) {
			s.AddText("", "-----BEGIN PRIVATE KEY-----\nAAAAB3Nz\n"+key+"\n-----END PRIVATE KEY-----")
		},
		"SQL":            func(s *Set) { s.AddSQL("", "create user a with password '"+key+"';") },
		"issued token":   func(s *Set) { s.AddFromHTTPTraffic("", "", `{"access_token":"`+key+`"}`) },
		"issued cookie":  func(s *Set) { s.AddFromHTTPTraffic("", "Set-Cookie: s="+key+"; Path=/\n", "") },
		"earlier output": func(s *Set) { s.Mask("created the account, password: " + key) },
	}
	for name, collect := range sources {
		var s Set
		collect(&s)
		if got := s.Mask("got " + key + " here"); got != "got SECRET here" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestEncodings(t *testing.T) {
	inJSON := func(text string) string { data, _ := json.Marshal(text); return string(data) }
	encodings := map[string]func(string) string{
		"plain":      func(text string) string { return text },
		"query":      url.QueryEscape,
		"path":       url.PathEscape,
		"userinfo":   func(text string) string { return url.UserPassword("me", text).String() },
		"JSON":       inJSON,
		"JSON in Go": func(text string) string { return strconv.Quote(inJSON(text)) },
		"Go twice":   func(text string) string { return strconv.Quote(strconv.Quote(text)) },
		"shell":      func(text string) string { return strings.ReplaceAll(text, "'", `'\''`) },
		"HTML":       html.EscapeString,
		"one line":   func(text string) string { return strings.Join(strings.Fields(text), " ") },
	}
	rapid.Check(t, func(t *rapid.T) {
		value := "Qz" + rapid.StringOfN(rapid.RuneFrom([]rune("ab1 '\"\\^&<>/%+=@:é\t\n$")), 4, 20, -1).Draw(t, "value") + "Jx"
		var s Set
		s.AddSetting("", "PASSWORD", value)
		for name, encode := range encodings {
			if got := s.Mask(encode(value)); strings.Contains(got, "Qz") || strings.Contains(got, "Jx") {
				t.Fatalf("%s: %s", name, got)
			}
		}
	})
}

func TestBinaryEncodings(t *testing.T) {
	const value = "correct>horse?battery"
	var s Set
	s.AddSetting("", "PASSWORD", value)
	if got := s.Mask(hex.EncodeToString([]byte(value))); got != Placeholder {
		t.Errorf("hex: %s", got)
	}
	for _, encoding := range []*base64.Encoding{base64.StdEncoding, base64.URLEncoding} {
		for _, user := range []string{"a:", "ab:", "abc:"} {
			got := s.Mask(encoding.EncodeToString([]byte(user + value)))
			if rest := strings.Replace(strings.TrimRight(got, "="), Placeholder, "", 1); len(rest) > len(user)*4/3+2 {
				t.Errorf("base64 after %q: %s", user, got)
			}
		}
	}
}

func TestTruncated(t *testing.T) {
	const value = "k3Zq7Xw4Vk9Jm2Rt5Ny8"
	var s Set
	s.AddSetting("", "KEY", value)
	for n := minPatternLength; n <= len(value); n++ {
		if got := s.Mask(`{"token":"` + value[:n] + "… (300 bytes)"); got != `{"token":"SECRET… (300 bytes)` {
			t.Errorf("%d bytes: %s", n, got)
		}
	}
	if got := s.Mask("using " + value[:12] + " now"); got != "using SECRET now" {
		t.Errorf("without an ellipsis: %s", got)
	}
}

// TestMask checks that short and ordinary secrets are masked in their context, and that nothing else is.
func TestMask(t *testing.T) {
	var s Set
	s.MarkPublic("/orders/{id}")
	for _, setting := range []string{
		"DB_PASS=postgres", "PIN=1", "API_TOKEN=orders", "USE_TOKEN=true", "WORKERS=1", "DB_HOST=database.internal", "TOKEN_TTL=3600s",
		"UPLOADS=/var/uploads", "DB_URL=postgres://app:app@db/shop", "THEME=midnight", "A_SECRET=abcd1234", "B_SECRET=1234wxyz", "SMTP_PASS=swordfish",
		"REDIS_AUTH=hunter.two", "MASTERKEY=4815162342", "BASIC_AUTH_USERS=admin:letmein", "PING_URL=https://example.com/7d444840-9dc0-11d1-b245-5ffdce74fad2",
	} {
		name, value, _ := strings.Cut(setting, "=")
		s.AddSetting("", name, value)
	}
	s.AddEnvironment([]string{"PWD=/home/me/work", "HOME=/home/me"})
	s.AddRequest("", "/notes?sort=created_at", "Content-Type: application/json\nX-Action: a\nAuthorization: Bearer $token\n", `{"password":"y","key":"color"}`)
	s.AddRequest("", "/", "Authorization: Basic YTpi\n", `{"password":"$value","email":"a@example.com","user_id":"550e8400-e29b-41d4-a716-446655440000"}`)
	s.AddFromHTTPTraffic("/login", "", `{"password":"v50014"}`)
	s.AddFromHTTPTraffic("", "", `{"error":"bad token: missing header","errors":{"password":"required"},"total_tokens":123456}`)
	s.AddFromHTTPTraffic("", "Set-Cookie: s=1; Domain=example.com\n", `{"id":"3bff05ad-e29b-41d4-a716-446655440000","token_type":"Bearer"}`)
	for _, text := range []string{
		"postgres1: a real postgres, 1 run, true", "GET /orders/1 at database.internal in /var/uploads for 3600s until midnight", "/home/me/work",
		"GET /notes?sort=created_at (Content-Type: application/json; X-Action: a; Authorization: Bearer $token)", `{"password":"yes","key":"color"}`,
		`{"password":"$value"} wrote v50014 for a@example.com`, "3bff05ad-e29b-41d4-a716-446655440000 550e8400-e29b-41d4-a716-446655440000",
		"write it like postgres://USER:PASSWORD@HOST:PORT", "http://localhost:8080/users/a@example.com", "--- PASS: TestS3UploadV2x (0.00s)",
		"token.go:12: token: want 3, got 4", "app at shop", `the write is missing; {"name":"required"}; seed 123456`,
	} {
		if got := s.Mask(text); got != text {
			t.Errorf("%s\nbecomes\n%s", text, got)
		}
	}
	for text, want := range map[string]string{
		"--env DB_PASS=postgres --env PIN=1":        "--env DB_PASS=SECRET --env PIN=SECRET",
		"API_TOKEN=orders THEME=midnight":           "API_TOKEN=SECRET THEME=SECRET",
		"postgres://app:app@db/shop":                "postgres://app:SECRET@db/shop",
		"user=postgres password=postgres":           "user=postgres password=SECRET",
		"amqp://app:a@b/c@d@broker/":                "amqp://app:SECRET@broker/",
		"mysql://never:seen@db":                     "mysql://never:SECRET@db",
		`"{\"password\":\"y\"}"`:                    `"{\"password\":\"SECRET\"}"`,
		"Authorization: Basic YTpi":                 "Authorization: Basic SECRET",
		"abcd1234wxyz and swordfish":                "SECRET and SECRET",
		"hunter.two 4815162342 admin:letmein":       "SECRET SECRET admin:SECRET",
		"GET /7d444840-9dc0-11d1-b245-5ffdce74fad2": "GET /SECRET",
		"got eyJhbGciOiJIUzI1NiJ9.e30.c2ln":         "got SECRET",
		"map[Authorization:[Bearer x7Kq92mZ]]":      "map[Authorization:[Bearer SECRET]]",
	} {
		if got := s.Mask(text); got != want {
			t.Errorf("%s\nbecomes\n%s, want\n%s", text, got, want)
		}
	}
}

// TestMaskKeepsNeighbors checks that the text next to a secret stays. The order matters, because Mask also collects.
func TestMaskKeepsNeighbors(t *testing.T) {
	var s Set
	s.AddSetting("", "PRIVATE_KEY", "-----BEGIN PRIVATE KEY-----\nk3Zq7Xw4Vk9Jm2Rt5Ny8\nHb6Lc1Fd0Gs4Pw7Ta9Ue\n-----END PRIVATE KEY-----\n")
	s.AddSetting("", "SEARCH_URL", "https://search.test/?apikey=Qv83nTz5kd&x=1")
	s.AddSetting("", "DSN", "app:Wm47xKp2@tcp(db)/app")
	for _, test := range [][2]string{
		{"log: k3Zq7Xw4Vk9Jm2Rt5Ny8\n", "log: SECRET\n"},
		{`{"url":"/?apikey=Qv83nTz5kd\u0026x=1"}`, `{"url":"/?apikey=SECRET\u0026x=1"}`},
		{`"URL=/?apikey=Qv83nTz5kd&x=1"`, `"URL=/?apikey=SECRET&x=1"`},
		{`"/?token=Yh62bRc9ws\\u0026pw=Nj15gDf8ql\\u0026x=1"`, `"/?token=SECRET\\u0026pw=SECRET\\u0026x=1"`},
		{`"password=Ex9\u0026k=4Mv7Bz"`, `"password=SECRET"`}, // not a query
		{"{DSN:app:Wm47xKp2@tcp(db)/app}", "{DSN:app:SECRET@tcp(db)/app}"},
		{"DSN=app:Wm47xKp2@tcp(db)/app", "DSN=app:SECRET@tcp(db)/app"},
		{"open other:Cu3:8Ro5Ai@tcp(db)/app", "open other:SECRET@tcp(db)/app"}, // the colon may belong to the password
	} {
		if got := s.Mask(test[0]); got != test[1] {
			t.Errorf("Mask(%q) = %q, want %q", test[0], got, test[1])
		}
	}
}

func TestSplit(t *testing.T) {
	var s Set
	s.AddSetting(".env", "DB_URL", "postgres://app:hunter2@db")
	s.AddSetting("--env", "KEY", `"quoted1"`)
	s.AddRequest("a.har", "/", "", `[{"password":"first-one"},{"password":"second-one"}]`)
	s.AddFromHTTPTraffic("", "", `{"token":"issued123"}`)
	got := ""
	for _, part := range s.Split(`hunter2 "quoted1" first-one second-one issued123`) {
		if part.Secret == nil {
			got += part.Text
		} else if part.Text == part.Secret.Value {
			got += fmt.Sprintf("<%s %s>", part.Secret.Variable, part.Secret.Origin)
		}
	}
	if want := "<DB_URL_PASSWORD .env> <KEY --env> <PASSWORD a.har> <PASSWORD_2 a.har> issued123"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSplitKeepsText(t *testing.T) {
	fragments := rapid.SampledFrom([]string{"password", "token", "=", ": ", `"`, `\`, "'", "://", ":", "@", " -u ", " -H ", "ab12", "x", "…", "\n", "\xff"})
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOfN(fragments, 0, 30).Draw(t, "text"), "")
		var s Set
		s.AddText("", text)
		s.Mask(text)
		joined := ""
		for _, part := range s.Split(text) {
			joined += part.Text
		}
		if joined != text {
			t.Fatalf("the parts add up to %q", joined)
		}
	})
}
