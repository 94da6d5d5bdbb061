package pasted

import (
	"io"
	"mime"
	"mime/multipart"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// note is a body with characters that shells and browsers escape.
const note = `{"a":"It's 100%d & \"so\"!\n","b":["é😀","$5 ^ C:\\"]}`

var posted = web.Request{Method: "POST", Path: "/n?f[0]=a%20b&c=d", Header: isJSON + "Cookie: s=1\n", Body: note}

var validLines = map[string]web.Request{
	"/a":                               {Method: "GET", Path: "/a"},
	"PUT /value hello you":             {Method: "PUT", Path: "/value", Body: "hello you"},
	"PUT\thttp://x:1/value  a\nb":      {Method: "PUT", Path: "/value", Body: "a\nb"},
	"GET /a HTTP/1.1":                  {Method: "GET", Path: "/a"},
	`POST /a {"b":1}`:                  {Method: "POST", Path: "/a", Body: `{"b":1}`, Header: isJSON},
	"curl localhost:8080":              {Path: "/"},
	"$ curl -s 'http://x/a?b=c#d'":     {Path: "/a?b=c"},
	"curl x?a=http://b/c&d=e > out":    {Path: "/?a=http://b/c&d=e"},
	"curl 'me:you@x/a b/é'":            {Path: "/a%20b/%C3%A9", Header: "Authorization: Basic bWU6eW91\n"},
	`curl -sXPUT -d "a b" $HOST/y`:     {Method: "PUT", Path: "/y", Body: "a b"},
	`curl x/y \ -d a=b \  -d c=d`:      {Method: "POST", Path: "/y", Body: "a=b&c=d", Header: isForm},
	`curl --json '{"a":"\n"}' x/y`:     {Method: "POST", Path: "/y", Body: `{"a":"\n"}`, Header: isJSON + "Accept: application/json\n"},
	`curl -sGd a=b -d c=d x/y`:         {Path: "/y?a=b&c=d"},
	`curl -u me:you -X DELETE x/y -sS`: {Method: "DELETE", Path: "/y", Header: "Authorization: Basic bWU6eW91\n"},
	`curl x --data-raw @a`:             {Method: "POST", Path: "/", Body: "@a"},
	`curl x -d '{"a":"^"}'`:            {Method: "POST", Path: "/", Body: `{"a":"^"}`, Header: isJSON},

	`curl x --data-urlencode 'a=$value & b' --url-query 'c d'`:              {Method: "POST", Path: "/?c+d", Body: "a=$value+%26+b", Header: isForm},
	`curl x -H 'Host: y' -H 'Origin: z' -H 'A;' -H 'If-None-Match: *'`:      {Path: "/", Header: "Host: y\nOrigin: z\nA: \nIf-None-Match: *\n"},
	`curl x -H 'Host: x' -H 'Accept-Encoding: br' -H 'If-None-Match: "1"'`:  {Path: "/"},
	`curl 'x/$id?$top=1' -H "A: $token" -d '{"$set":{"$value":"$number"}}'`: {Method: "POST", Path: "/$id?%24top=1", Header: "A: $token\n" + isJSON, Body: `{"\u0024set":{"$value":"$number"}}`},

	// Chromium, for bash and for cmd.
	`curl 'http://localhost:3000/n?f\[0\]=a%20b&c=d' \
  -H 'Content-Type: application/json' \
  -b 's=1' \
  -H 'Origin: http://localhost:3000' \
  -H 'Sec-Fetch-Mode: cors' \
  -H 'sec-ch-ua: "Chromium";v="140"' \
  --data-raw $'{"a":"It\'s 100%d & \\"so\\"\u0021\\n","b":["é😀","$5 ^ C:\\\\"]}'`: posted,
	`curl ^"http://localhost:3000/n?f^\[0^\]=a^%^20b^&c=d^" ^
  -H ^"Content-Type: application/json^" ^
  -b ^"s=1^" ^
  -H ^"sec-ch-ua: ^\^"Chromium^\^";v=^\^"140^\^"^" ^
  --data-raw ^"^{^\^"a^\^":^\^"It's 100^%^d ^& ^\^\^\^"so^\^\^\^"^!^\^\n^\^",^\^"b^\^":^[^\^"^é^😀^\^",^\^"^$5 ^^ C:^\^\^\^\^\^"^]^}^"`: posted,
	"curl ^\"x^\" ^\r\n  --data-raw ^\"a^\r\n\r\nb^\"": {Method: "POST", Path: "/", Body: "a\nb"},
	`curl "x/a^%^20b" -d "^{^\^"a^\^":1^}"`:            {Method: "POST", Path: "/a%20b", Body: `{"a":1}`, Header: isJSON},

	// Firefox, for POSIX and for Windows.
	`curl 'http://localhost:3000/n?f[0]=a%20b&c=d' --globoff --compressed -X POST -H 'User-Agent: Mozilla/5.0 Firefox/140.0' \
  -H 'Accept-Encoding: gzip' -H 'Content-Type: application/json' -H 'Connection: keep-alive' -H 'Cookie: s=1' -H 'TE: trailers' \
  --data-raw $'{"a":"It\'s 100%d ^& \\"so\\"\041\\n","b":["\xe9\ud83d\ude00","$5 ^ C:\\\\"]}'`: posted,
	`curl.exe ^"http://localhost:3000/n?f^[0^]=a^%^20b&c=d^" ^
  -X POST ^
  -H ^"Content-Type: application/json^" ^
  -H ^"Cookie: s=1^" ^
  --data-raw ^"{\"a\":\"It^'s 100^%^d & \\\"so\\\"^!\\n\",\"b\":^[\"^é^😀\",\"\$5 ^^ C:\\\\\"^]}^"`: posted,
	`curl "x" --data "{""a"":""b""}"`: {Method: "POST", Path: "/", Body: `{"a":"b"}`, Header: isJSON},

	// Safari, Postman, and commands typed on Windows.
	`curl 'http://localhost:3000/n?f\[0\]=a%20b&c=d' \
-X 'POST' \
-H 'Content-Type: application/json' \
-H 'Content-Length: 9' \
-H 'Host: localhost:3000' \
-H 'User-Agent: Mozilla/5.0 Safari/605.1.15' \
-H 'Cookie: s=1' \
--data-binary $'{"a":"It\'s 100%d & \\"so\\"\041\\n","b":["\xe9\ud83d\ude00","$5 ^ C:\\\\"]}'`: posted,
	`curl --location --globoff --request POST '{{base}}/n?f[0]=a%20b&c=d' \
--header 'Content-Type: application/json' \
--header 'Cookie: s=1' \
--data '{"a":"It'\''s 100%d & \"so\"!\n","b":["é😀","$5 ^ C:\\"]}'`: posted,
	"curl -X PUT ^\n -d \"{\\\"a\\\":\\\"^\\\\\\\"\\n\\\"}\" x": {Method: "PUT", Path: "/", Body: `{"a":"\"\n"}`, Header: isJSON},
	`curl.exe x -d a\\b`:        {Method: "POST", Path: "/", Body: `a\\b`},
	`curl.exe x -d '{"a":"b"}'`: {Method: "POST", Path: "/", Body: `{"a":"b"}`, Header: isJSON},

	`await fetch("http://x/a", {
  "headers": {"content-type": "text/plain", "sec-fetch-mode": "cors"},
  "referrer": "http://x/",
  "body": "\ud83d\ude00",
  "method": "PUT"
});`: {Method: "PUT", Path: "/a", Header: "content-type: text/plain\n", Body: "😀"},
}

func TestRequests(t *testing.T) {
	for line, want := range validLines {
		if got, err := ParseRequest(line); err != nil || got != want {
			t.Errorf("%s\ngot  %#v, %v\nwant %#v", line, got, err, want)
		}
	}
}

var invalidLines = map[string]string{
	"": "want a request", "hello": "want a request", "put /a b": "want a request",
	"curl":                          "no URL",
	"curl ws://x":                   "ws://",
	"curl --proxy a x":              "unknown flag: --proxy",
	"curl -d":                       "needs an argument: 'd'",
	"curl -d @missing x":            "missing",
	"curl -d @. x":                  "not a regular file",
	"curl -d @- x":                  "standard input",
	"curl x <<END":                  "input redirection",
	"curl 'x":                       "unterminated quote",
	`curl ^"x`:                      "unterminated quote",
	`curl x \`:                      "next line is missing",
	"curl x -d a b":                 "two URLs",
	"curl x\n-d a":                  `unexpected "-d a"`,
	"curl x -b jar":                 "cookie file jar",
	"curl x -d a -F b=c":            "cannot be combined",
	"curl x -H ‘A: b’":              "typographic",
	`curl x -H "A: $(cat token)"`:   "command substitution",
	"curl.exe x `\n -d a":           "PowerShell",
	"Invoke-WebRequest -Uri x":      "PowerShell",
	`fetch('/a', {method: 'POST'})`: "must be JSON",
}

func TestInvalidLines(t *testing.T) {
	for line, cause := range invalidLines {
		if got, err := ParseRequest(line); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%q: %v, %v; want %q", line, got, err, cause)
		}
	}
}

func TestFilesOfCurl(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("a.txt", []byte("b: c\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantFile(t, "curl x -d @a.txt\ncurl x --data-binary @a.txt\ncurl x/d/ -T a.txt -H @a.txt\ncurl x --data-urlencode e@a.txt",
		web.Request{Method: "POST", Path: "/", Body: "b: c"}, web.Request{Method: "POST", Path: "/", Body: "b: c\n"},
		web.Request{Method: "PUT", Path: "/d/a.txt", Header: "b: c\n", Body: "b: c\n"},
		web.Request{Method: "POST", Path: "/", Header: isForm, Body: "e=b%3A+c%0A"})

	r, err := ParseRequest(`curl x -H 'Content-Type: multipart/form-data' --form 'a="x;\"y\""' -F 'b=@"a.txt"' -F 'c=<a.txt' ` +
		`-F 'd=@a.txt;type=x/y;filename=z' --form-string e=@f -F 'g=$value'`)
	want := []string{`a|||x;"y"`, "b|a.txt|text/plain|b: c\n", "c|||b: c\n", "d|z|x/y|b: c\n", "e|||@f", "g|||$value"}
	if got := partsOf(t, r); err != nil || r.Method != "POST" || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
}

// partsOf parses a multipart form as a server would.
func partsOf(t *testing.T, r web.Request) (all []string) {
	t.Helper()
	_, about, err := mime.ParseMediaType(strings.TrimPrefix(r.Header, "Content-Type: "))
	if err != nil {
		t.Fatal(r, err)
	}
	for parts := multipart.NewReader(strings.NewReader(r.Body), about["boundary"]); ; {
		part, err := parts.NextPart()
		if err != nil {
			return all
		}
		text, err := io.ReadAll(part)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, strings.Join([]string{part.FormName(), part.FileName(), part.Header.Get("Content-Type"), string(text)}, "|"))
	}
}

func TestWords(t *testing.T) {
	got, err := SplitShellWords("a\\ b '' \"c\\\"\\d\"'$e' $'\\t\\x41\\q' \\\n #f;\n$(g) | h")
	if want := []string{"a b", "", `c"\d$e`, "\tA\\q", "#f;", "$(g)", "|", "h"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
}
