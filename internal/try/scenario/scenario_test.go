package scenario

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

var environment = map[string]string{
	"HURL_password": "sesame", "HURL_VARIABLE_label": `a "b" $id`, "HURL_label": "outdated", "HURL_SECRET_pin": "007",
	"HURL_VARIABLE_zip": `"007"`, "HURL_VARIABLE_agent": "007", "HURL_VARIABLE_api": "http://localhost:1/v2", "HURL_KEY_ENCODED_1": `a\"b`,
}

func parse(text string) (Scenario, error) {
	return Parse("f", []byte(text), func(name string) (string, bool) {
		value, found := environment[name]
		return value, found
	})
}

var response = program.Message{
	Status: 200, Header: "Etag: 5\nLocation: /notes/9?new\n",
	Body: `{"id":41,"title":" a \"b\"","file":"x/y z","sent":"today","location":"Oslo","a-b":[{"id":2},{"id":3}]}`,
}

// run sends the entries in order, records response for each, and returns the last request.
func run(s Scenario, response program.Message) (last program.Message) {
	var known web.Responses
	for i := range s.Entries {
		last = known.Fill(s.Entries[i].With(10_000 + i))
		known.Record(&s.Entries[i].Request, 10_000+i, response)
	}
	return last
}

func wire(m program.Message) string { return m.Method + " " + m.Path + "\n" + m.Header + m.Body }

const (
	first = "POST /first\nHTTP 200\n[Captures]\nid: jsonpath \"$.id\"\ntitle: jsonpath \"$.title\"\nfile: jsonpath \"$.file\"\n"
	typed = "Content-Type: application/json\n"
	uuid  = "5e900000-0000-4000-8000-000000010001"
)

// meanings holds entries that follow first, and the last request that they send. In both, ~ stands for a backquote.
var meanings = []struct{ text, want string }{
	{"GET http://localhost:8080", "GET /\n"},
	{"GET {{host}}?a=1#b", "GET /?a=1\n"},
	{"GET https://{{name}}:{{port}}/a\\#b", "GET /a\n"},
	{"GET {{api}}/a", "GET /v2/a\n"},
	{"GET http://al:p%40@localhost/a", "GET /a\nAuthorization: Basic YWw6cEA=\n"},
	{"GET /$metadata/{{file}}/{{id}}{{value}}/{{client}}x", "GET /$metadata/x/y%20z/41v10001/1x\n"},
	{"GET /a?b=1\n[Query]\nq: {{title}}&$id\n$top : 1 # one", "GET /a?b=1&q=%20a%20%22b%22%26%24id&%24top=1\n"},
	{"GET /a\nA: gzip # or br\n  B:\\#4\\u{e9}\\\\\nC:\n\n# x\nX-{{id}}: \"$id\"", "GET /a\nA: gzip\nB: #4é\\\nC:\nX-41: \"$id\"\n"},
	{"GET /a\nA: {{pin}} {{zip}} {{ password }} {{label}}", "GET /a\nA: 007 007 sesame a \"b\" $id\n"},
	{"GET /a\n[BasicAuth]\nal: {{password}}\n[Cookies]\na: {{id}}\nb: 2\n[Options]\nverbose: true", "GET /a\nCookie: a=41; b=2\nAuthorization: Basic YWw6c2VzYW1l\n"},
	{"POST /a\n[FormParams]\na: {{file}}\nb: 1+1", "POST /a\nContent-Type: application/x-www-form-urlencoded\na=x%2Fy%20z&b=1%2B1"},
	{"POST /a\n{\n  \"a\": {\"b\": {{id}}}, \"#\": \"}\\\"\"\n} # end", "POST /a\n" + typed + "{\n  \"a\": {\"b\": 41}, \"#\": \"}\\\"\"\n}"},
	{"POST /a\n[\"{{title}}\", \"{{label}}\", \"$value $id $sent ${{id}} ${{value}}\"]", "POST /a\n" + typed + `[" a \"b\"", "a \"b\" $id", "$value $id $sent $41 $v10001"]`},
	{"POST /a\n[true]", "POST /a\n" + typed + "[true]"},
	{"POST /a\n-1.5", "POST /a\n" + typed + "-1.5"},
	{"POST /a\ncontent-type: a/b\n\"x\"", "POST /a\ncontent-type: a/b\n\"x\""},
	{"POST /a\n~\"{{title}}\"\\u{7b}{b}}\\~\\n~ # c", "POST /a\n\" a \"b\"\"{{b}}~\n"},
	{"POST /a\n~~~\n# try: x\nGET /{{id}}\\n\n~~~", "POST /a\n# try: x\nGET /41\\n\n"},
	{"POST /a\n~~~json\n[1]\n~~~", "POST /a\n" + typed + "[1]\n"},
	{"POST /a\n~~~raw\n{{id}}~~~", "POST /a\n{{id}}"},
	{"POST /a\n~~~graphql\n query($id: ID) {\n a(b: \"{{id}}\") }\n\nvariables {\n \"id\": \"{{title}}\"\n}\n~~~", "POST /a\n" + typed + `{"query":"query($id: ID) {\n a(b: \"41\") }","variables":{"id":" a \"b\""}}`},
	{"POST /a\n<?xml version=\"1.0\"?>\n<a><b/>{{id}} # </a>\nHTTP 200", "POST /a\nContent-Type: application/xml\n<?xml version=\"1.0\"?>\n<a><b/>{{id}} # </a>"},
	{"POST /a\nbase64, JGlk\n IQ==;", "POST /a\n$id!"},
	{"POST /a\nhex,ff00;", "POST /a\n\xff\x00"},
	{"GET /{{newUuid}}/{{newUuid}}", "GET /" + uuid + "/5e900000-0001-4000-8000-000000010001\n"},
	{"PUT /{{a}}\n[Options]\nvariable: a={{newUuid}}\nvariable: b={{value}}\nvariable: c=\"01\"\nGET /{{a}}/{{b}}/{{c}}", "GET /" + uuid + "/v10001/01\n"},
	{"GET /a\nHTTP/1.1 *\n[Captures]\nid: jsonpath \"$['a-b'][1].id\" # again\nvalue: header \"ETag\"\nmy-n: regex /\"id\":(\\d)/\n[Asserts]\nGET /{{id}}/{{value}}/{{my-n}}", "GET /3/5/4\n"},
	{"GET /a\nHTTP 200\n[Captures]\nat: header \"Location\" regex \"([^/]+)$\"\nGET /{{at}}", "GET /9?new\n"},

	// Hurl rejects these.
	{"GET /a\n[Captures]\nn: jsonpath \"$..id\" nth 0\nHTTP 200\nGET /{{n}}", "GET /41\n"},
	{"POST /a\n{a: 1000{{client}},\n# \"\nb: \"{{\"}", "POST /a\n" + typed + "{a: 10001,\n\nb: \"{{\"}"},
	{"POST /a\n{\"a\":1}}, // b # c\nHTTP 200", "POST /a\n" + typed + `{"a":1}}, // b`},
	{"POST /a\nA: \\d\n~\\x41\\u00e9~b~", "POST /a\nA: \\d\nAé~b"},
	{"POST /a\n~~~a # b~~~", "POST /a\na # b"},
	{"POST /a\n~~~text\na\n~~~", "POST /a\na\n"},
}

func backquoted(text string) string { return strings.ReplaceAll(text, "~", "`") }

func TestMeaning(t *testing.T) {
	for _, test := range meanings {
		text := first + backquoted(test.text)
		s, err := parse(text)
		if got := wire(run(s, response)); err != nil || got != backquoted(test.want) || s.Warnings != nil {
			t.Errorf("%q:\ngot  %q, %v, %q\nwant %q", test.text, got, err, s.Warnings, test.want)
		}
		utf16 := "\xff\xfe"
		for _, c := range text {
			utf16 += string([]byte{byte(c), byte(c >> 8)})
		}
		for _, variant := range []string{"\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), utf16} {
			if other, err := parse(variant); err != nil || !reflect.DeepEqual(other, s) {
				t.Errorf("%q: %+v, %v", variant, other, err)
			}
		}
	}
}

func TestDirectives(t *testing.T) {
	s, err := parse("# try: check select 1\n# try: login\nPOST /a\nHTTP 201\n#TRY:setup\nPOST /b # try: login\n  # try: test\nGET /c\n")
	var got []string
	for _, e := range s.Entries {
		got = append(got, fmt.Sprint(e.Line, e.Login, e.Opens, e.Status))
	}
	if want := "[3 true true 201 6 false true 0 8 false false 0] [select 1] false"; err != nil || fmt.Sprint(got, s.Checks, s.Discover) != want {
		t.Errorf("%+v, %v", s, err)
	}
}

var errorTests = map[string]string{
	"post /a":                       "f:1:1: want a request",
	"POST /a\n{}\nget /b":           "f:3:1: want a request",
	"GET a/b":                       "f:1:5: want a URL",
	"GET /a\nHTTP ok":               "f:2:1: want a status line",
	"GET /a\nHTTP 200 OK":           "f:2:10: want the end of the line",
	"GET /a\n[Params]":              "f:2:1: unknown section [Params]",
	"GET /a\n{}\n[Query]":           "f:3:1: [Query] is misplaced",
	"POST /a\n\"é and a\" x":        "f:2:11: want the end of the line",
	"POST /a\n{\"b\": 1\nGET /a":    "f:2:1: the body has no closing bracket",
	"POST /a\n[1,":                  "f:2:1: the body has no closing bracket",
	"POST /a\n[\"a]":                "f:2:2: the string has no closing quote",
	"POST /a\n~~~\nb":               "f:2:1: the body has no closing ```",
	"POST /a\n~b":                   "f:2:1: want a closing backquote",
	"POST /a\n<a>":                  "f:2:1: the XML body",
	"POST /a\nhex,f;":               "f:2:1: want valid hex",
	"POST /a\n{{password}}":         "f:2:1: a body that is not JSON",
	"\xff\xfe\x00\x00G\x00\x00\x00": "f: the input is encoded as UTF-32",
	"GET /a\n# try: login":          "f:2:1: the login requests must precede",
	"# try check select 1":          "f:1:1: want a colon",
	"# try: chek select 1":          "f:1:1: want login, setup",
	"GET /{{id}}":                   "f:1:6: {{id}} is not defined",
	"GET {{host}}{{path}}":          "f:1:13: {{path}} is not defined",
	"GET {{host}}api/a":             "f:1:5: {{host}} is not defined",
	"GET http://a{{path}}":          "f:1:13: {{path}} is not defined",

	"GET /{{agent}}":                                      "f:1:6: the value of HURL_VARIABLE_agent is a number",
	"GET /{{newDate}}":                                    "f:1:6: the function newDate",
	"GET /{{password urlEncode}}":                         "f:1:6: {{password urlEncode}} is not supported",
	"GET ftp://a/b":                                       "f:1:5: the scheme ftp",
	"GET /a b":                                            "f:1:5: a space",
	"GET /\\u{fdef}":                                      "f:1:5: the noncharacter",
	first + "GET {{host}}{{file}}":                        "f:7:13: {{file}} is not supported before",
	"GET /a\nA: b\\nC: d":                                 "f:2:1: a line break",
	"GET /a\n[Options]\nretry: 3":                         "f:3:1: the option retry",
	"GET /a\n[Options]\nvariable: a=b{{value}}":           "f:3:14: {{value}} is not supported in",
	"GET /a\n[BasicAuth]\nu{{client}}: b":                 "f:3:2: {{client}} is not supported in [BasicAuth]",
	"POST /a\n[Multipart]\na: file,b;":                    "f:2:1: [Multipart]",
	"POST /a\nfile, a.bin;":                               "f:2:1: a file body",
	"POST /a\n~~~json,escape\n~~~":                        "f:2:1: a body that starts with ```json,escape",
	"GET /a\nHTTP 200\nA: b":                              "f:3:1: an expected response header",
	"GET /a\nHTTP 200\n[Asserts]\n~b~":                    "f:4:1: an expected response body",
	"GET /a\nHTTP 200\n[Asserts]\nbody == ~~~\n#\n~~~":    "f:3:1: [Asserts] is not supported",
	"GET /a\n[Captures]\na: xpath \"/\"":                  "f:3:4: the query xpath",
	"GET /a\n[Captures]\na: jsonpath \"$.a[*]\"":          "f:3:13: the JSONPath",
	"GET /a\n[Captures]\na: jsonpath \"$.a\" split \",\"": "f:3:19: the filter split",
	"GET /a\n[Captures]\na: regex \"a\"":                  "f:3:1: the regex must have a group",
}

func TestErrors(t *testing.T) {
	for text, want := range errorTests {
		if _, err := parse(backquoted(text)); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

// TestWarnings includes the forms that only the drafts of release 0.5.0 need.
func TestWarnings(t *testing.T) {
	const old = "# The requests that try sends, in Hurl's format. try generates {{value}}, {{number}}, {{newUuid}} and {{client}}.\n"
	plain := program.Message{Status: 200, Header: "Set-Cookie: s=1\n", Body: `"a/b:c"`}
	for _, test := range []struct {
		text, want, warning string
		response            program.Message
	}{
		{"GET /a\nHTTP/2 200", "GET /a\n", "f:2:1: try uses HTTP/1.1", response},
		{"GET /a\nContent-Length: 3", "GET /a\nContent-Length: 3\n", "f:2:1: try sends the actual length", response},
		{"POST /a\nTransfer-Encoding: chunked\n{}", "POST /a\n" + typed + "{}", "f:2:1: try omits Transfer-Encoding", response},
		{"POST /a\nTransfer-Encoding: chunked\n`1\\r\\na\\r\\n0\\r\\n\\r\\n`", "POST /a\nTransfer-Encoding: chunked\n1\r\na\r\n0\r\n\r\n", "f:2:1: try sends the body as it is", response},
		{"POST /a\n" + `["Dear {{first name}}"]`, "POST /a\n" + typed + `["Dear {{first name}}"]`, "f:2:8: try treats {{first name}} as text", response},
		{"POST /a\n`b {{first name}}`", "POST /a\nb {{first name}}", "f:2:4: try treats {{first name}} as text", response},
		{"GET /a\nA: {{first name}}", "GET /a\nA: {{first name}}\n", "f:2:4: try treats {{first name}} as text", response},
		{"GET /a\n[Captures]\na: regex \"{{first name}}|(b)\"\nGET /b", "GET /b\n", "f:3:11: try treats {{first name}} as text", response},
		{"GET {{a}}/a\nGET {{b}}/b", "GET /b\n", "f:2:5: this URL names another server", response},
		{"GET http://a/a\nGET /b\nGET http://a/c\nGET http://d/d", "GET /d\n", "f:4:5: this URL names another server", response},
		{"GET /a/../b", "GET /a/../b\n", "f:1:5: try sends the path segments", response},
		{"# @cookie_storage_clear\nGET /a", "GET /a\n", "f:1:1: try ignores this comment", response},
		{"POST /a\n`{}`", "POST /a\n" + typed + "{}", "f:2:1: try sends this body with", response},
		{"POST /a\n```\n[{}]\n```", "POST /a\n" + typed + "[{}]\n", "f:2:1: try sends this body with", response},
		{"POST /a\nContent-Type: a/b\n`{}`", "POST /a\nContent-Type: a/b\n{}", "", response},
		{"PUT /{{value}}\nGET /$sent/\\u{24}sent/$sentid", "GET /v10000/$sent/$sentid\nCookie: s=1\n", "f:2:5: $sent refers", plain},
		{old + first + "GET /{{file}}/$location/$id/$value", "GET /x%2Fy%20z/Oslo/$id/$value\n", "f:8:14: $location refers", response},
		{old + "GET /a\nColor: #fff\\n", "GET /a\nColor: #fff\\n\n", `f:3:1: # and \ are part`, response},
		{old + first + `POST /{{newUuid}}/{{newUuid}}` + "\n" + `["{{KEY_ENCODED_1}}{{a b}}"]`, "POST /" + uuid + "/" + uuid + "\n" + typed + `["a\"b{{a b}}"]`, "", response},
		{old + "POST /a\nHTTP *\n[Captures]\nat: header \"Location\" regex \"([^/]+)$\"\nc: jsonpath \"$..cookie\" nth 0\nGET /{{at}}\nA: {{c}}", "GET /b:c\nA: s=1\n", "", plain},
	} {
		s, err := parse(test.text)
		warnings := strings.Join(s.Warnings, "\n")
		if got := wire(run(s, test.response)); err != nil || got != test.want || !strings.HasPrefix(warnings, test.warning) || (warnings == "") != (test.warning == "") {
			t.Errorf("%q:\ngot  %q, %v, %q\nwant %q", test.text, got, err, warnings, test.want)
		}
	}
}

func TestCookies(t *testing.T) {
	s, err := parse("POST /a\nGET /b")
	if got := run(s, program.Message{Status: 200, Header: "Set-Cookie: cart=1\n"}).Header; err != nil || got != "Cookie: cart=1\n" {
		t.Errorf("got %q, %v", got, err)
	}
}

var position = regexp.MustCompile(`^f:([1-9]\d*:[1-9]\d*:| the input is) `)

func FuzzParse(f *testing.F) {
	for _, test := range meanings {
		f.Add(first + backquoted(test.text))
	}
	for text := range errorTests {
		f.Add(backquoted(text))
	}
	f.Fuzz(func(t *testing.T, text string) {
		s, err := parse(text)
		if err != nil {
			if !position.MatchString(err.Error()) {
				t.Fatalf("the error has no position: %v", err)
			}
			return
		}
		if m := run(s, response); len(s.Entries) > 0 && (mark.Plain(wire(m)) != wire(m) || blankOrControl.MatchString(m.Path) || m.Path[0] != '/') {
			t.Fatalf("invalid request %q", wire(m))
		}
	})
}
