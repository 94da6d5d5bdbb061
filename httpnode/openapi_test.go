package httpnode

import (
	"context"
	"go/ast"
	"go/parser"
	"go/token"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// sameNames compares two sets, in both directions.
func sameNames(t *testing.T, what string, described, actual []string) {
	t.Helper()
	for _, name := range actual {
		if !slices.Contains(described, name) {
			t.Errorf("%s: openapi.yaml lacks %s", what, name)
		}
	}
	for _, name := range described {
		if !slices.Contains(actual, name) {
			t.Errorf("%s: openapi.yaml has %s, and the node has not", what, name)
		}
	}
}

// inspectSource visits the syntax of this package, without its tests.
func inspectSource(t *testing.T, visit func(file string, n ast.Node)) {
	t.Helper()
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		tree, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(tree) {
			visit(file, n)
		}
	}
}

// textOf returns the value of a string literal, and "" for any other node.
func textOf(n ast.Node) (text string) {
	if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		text, _ = strconv.Unquote(literal.Value) // the source compiles, so the literal is valid
	}
	return text
}

func TestDescribedRoutes(t *testing.T) {
	var described, actual []string
	for _, o := range loadSpec(t).operations() {
		rights := o.list("security")[0].texts("secret")
		described = append(described, o.name()+" with the rights ["+strings.Join(rights, ",")+"]")
	}
	n := realNode(t, Config{})
	for _, r := range n.routes(n.clients) {
		right := r.permission.String()
		if r.permission == auth.ListNodes {
			right = ""
		}
		if r.path != peers.Path {
			path := regexp.MustCompile(`[*:](\w+)`).ReplaceAllString(r.path, "{$1}")
			actual = append(actual, r.method+" "+path+" with the rights ["+right+"]")
		}
	}
	sameNames(t, "routes", described, actual)
	if w := do(n.Handler(), http.MethodGet, openAPIPath, ""); w.Body.String() != openAPI {
		t.Errorf("the node serves %d %.100s", w.Code, w.Body)
	}
}

func TestDescribedCodes(t *testing.T) {
	var actual, used []string
	inspectSource(t, func(_ string, n ast.Node) {
		if spec, ok := n.(*ast.ValueSpec); ok {
			if name, ok := spec.Type.(*ast.Ident); ok && name.Name == "errorCode" {
				for _, value := range spec.Values {
					actual = append(actual, textOf(value))
				}
			}
		}
	})
	d := loadSpec(t)
	sameNames(t, "codes", d.at("components", "schemas", "Code").texts("enum"), actual)
	for _, o := range d.operations() {
		for _, status := range o.at("responses").names() {
			used = append(used, o.at("responses", status).texts("x-codes")...)
		}
	}
	sameNames(t, "codes of responses", used, actual)
}

// TestDescribedOptions sends each operation the names that any form has or any operation describes, as parameters and
// as fields. It must reject those, and only those, that it does not describe.
func TestDescribedOptions(t *testing.T) {
	operations := loadSpec(t).operations()
	names := slices.Concat(putForm.parameters, putForm.fields, postForm.fields, []string{"nonsense"})
	for _, o := range operations {
		names = slices.Concat(names, o.queryParameters(""), o.bodyFields())
	}
	slices.Sort(names)
	names = slices.Compact(names)
	node := realNode(t, Config{}).Handler()
	for _, o := range operations {
		id := o.text("operationId")
		path := regexp.MustCompile(`\{\w+\}`).ReplaceAllString(o.path, "1")
		forms := []string{""}
		if id == "listKeys" {
			forms = []string{"page", "stream"}
		}
		for _, form := range forms {
			accepts := func(name, query, body string) bool {
				ctx, cancel := context.WithCancel(t.Context())
				cancel() // so that a stream ends
				r := httptest.NewRequestWithContext(ctx, o.method, "http://localhost"+path+query, strings.NewReader(body))
				if form == "stream" {
					r.Header.Set("Accept", "text/event-stream")
				}
				w := httptest.NewRecorder()
				node.ServeHTTP(w, r)
				rejection := regexp.MustCompile(`\b` + regexp.QuoteMeta(name) + `(\\")? (is not a (parameter|field)|belongs in)`)
				return w.Code != http.StatusBadRequest || !rejection.Match(w.Body.Bytes())
			}
			var parameters, fields []string
			for _, name := range names {
				if accepts(name, "?"+url.QueryEscape(name)+"=x", "") {
					parameters = append(parameters, name)
				}
				if accepts(name, "", `{"`+name+`":null}`) {
					fields = append(fields, name)
				}
			}
			sameNames(t, "parameters of "+id+" "+form, o.queryParameters(form), parameters)
			if accepts("_", "?_=1", "") != (o.method == http.MethodGet) {
				t.Errorf("%s %s: only a GET must accept the parameter _", id, form)
			}
			switch id {
			case "putBytes", "postBytes": // the body is the value
			case "previewClusterChange", "startClusterChange": // the fields depend on the action
			default:
				described := o.bodyFields()
				if id != "releaseStreams" {
					described = append(described, tokenOption)
				}
				if strings.HasPrefix(o.path, "/key-value-store/") || strings.HasPrefix(o.path, bytesPathPrefix) || form == "page" {
					described = append(described, optionsOfBodiless(o, form)...)
				}
				sameNames(t, "fields of "+id+" "+form, described, fields)
			}
		}
	}
}

// optionsOfBodiless returns the parameters that a GET or DELETE also accepts as fields. OpenAPI gives those no body.
func optionsOfBodiless(o *specOperation, form string) []string {
	if o.at("requestBody") != nil {
		return nil
	}
	return slices.DeleteFunc(o.queryParameters(form), func(name string) bool {
		isSynonym := slices.Contains(quorumSynonyms, name)
		return !isSynonym && !slices.Contains(caselessOptions[:], name)
	})
}

// queryParameters returns the names of the query parameters of one form of the operation, or of all if form is "".
func (o *specOperation) queryParameters(form string) (names []string) {
	for _, p := range o.parameters {
		if only := p.text("x-only"); p.text("in") == "query" && (only == "" || form == "" || only == form) {
			names = append(names, p.text("name"))
		}
	}
	return names
}

func (o *specOperation) bodyFields() []string {
	return o.at("requestBody", "content", "application/json", "schema", "properties").names()
}

// TestDescribedStatus covers the status fields that appear only occasionally.
func TestDescribedStatus(t *testing.T) {
	schemas := loadSpec(t).at("components", "schemas")
	for _, kind := range []reflect.Type{reflect.TypeFor[Status](), reflect.TypeFor[MemberStatus]()} {
		var actual []string
		for field := range kind.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			actual = append(actual, name)
		}
		sameNames(t, kind.Name(), schemas.at(kind.Name(), "properties").names(), actual)
	}
}
