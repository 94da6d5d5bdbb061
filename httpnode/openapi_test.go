package httpnode

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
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

	"github.com/sequitur-kv/sequitur/core/wire"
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

// queryReaders returns, for each operation that has query parameters, a function that reports whether it accepts a
// parameter.
func queryReaders(t *testing.T) map[string]func(query string) bool {
	node := realNode(t, Config{}).Handler()
	onKey := func(op wire.Op) func(string) bool {
		return func(query string) bool {
			asked := requestOptions{op: op}
			asked.parseQuery(query)
			return !reflect.DeepEqual(asked, requestOptions{op: op}) && !strings.Contains(asked.problem, "is not supported") &&
				!strings.Contains(asked.problem, "is not a parameter")
		}
	}
	return map[string]func(string) bool{
		"getKey": onKey(wire.OpGet), "putKey": onKey(wire.OpPut), "deleteKey": onKey(wire.OpDelete),
		"getBytes": onKey(wire.OpGet), "putBytes": onKey(wire.OpPut), "postBytes": onKey(wire.OpPut), "deleteBytes": onKey(wire.OpDelete),
		"changeKey": onKey(wire.OpChange),
		"changeKeys": func(query string) bool { // each change has its own ttl and conditions
			name, _, _ := strings.Cut(query, "=")
			return onKey(wire.OpChange)(query) && !slices.Contains([]optionKind{optTTL, optKeepTTL, optRevision}, optionKindOf(name))
		},
		"discardSetAside": func(query string) bool {
			values, err := url.ParseQuery(query)
			return err == nil && forceParameter(values) != ""
		},
		"getSnapshot": func(query string) bool {
			return snapshotKeyPrefix(httptest.NewRequest(http.MethodGet, "/?"+query, http.NoBody), nil) != ""
		},
		"getMetrics": func(query string) bool {
			// promhttp parses this query, so only names like its own are worth a scrape. The value selects no metric.
			return strings.HasPrefix(query, "name") && do(node, http.MethodGet, metricsPath+"?"+query, "").Body.Len() == 0
		},
		"readKeys": func(query string) bool {
			var opts requestOptions
			opts.parseReadQuery(query)
			return !strings.Contains(opts.problem, "is not a parameter")
		},
		"listKeys page": func(query string) bool {
			_, problem := parsePageQuery(query)
			return !strings.Contains(problem, "is not a parameter")
		},
		"watchKeys": func(query string) bool {
			_, problem := parseWatchQuery(httptest.NewRequest(http.MethodPost, "/?"+query, http.NoBody))
			return !strings.Contains(problem, "is not a parameter")
		},
		"listKeys stream": func(query string) bool {
			_, problem := parseWatchQuery(httptest.NewRequest(http.MethodGet, "/?"+query, http.NoBody))
			return !strings.Contains(problem, "is not a parameter")
		},
	}
}

// TestDescribedParameters finds the actual parameters by passing every string literal of the package to the query
// parsers.
func TestDescribedParameters(t *testing.T) {
	candidates := map[string]bool{"name[]": true} // promhttp has this literal
	inspectSource(t, func(file string, n ast.Node) {
		candidates[textOf(n)] = true
		if s, ok := n.(*ast.SelectorExpr); ok && !slices.Contains([]string{"request_options.go", "listing_handler.go", "read_handler.go", "set_aside.go", "snapshot_handler.go", "watch_handler.go"}, file) {
			ofURL, _ := s.X.(*ast.SelectorExpr)
			if ofURL != nil && ofURL.Sel.Name == "URL" && strings.HasSuffix(s.Sel.Name, "Query") || s.Sel.Name == "FormValue" {
				t.Errorf("%s reads a query: add it to queryReaders, and to this list", file)
			}
		}
	})
	spelling := strings.NewReplacer("-", "", "_", "") // as in optionKinds
	readers := queryReaders(t)
	for _, o := range loadSpec(t).operations() {
		id, forms := o.text("operationId"), []string{""}
		if id == "listKeys" {
			forms = []string{"page", "stream"}
		}
		for _, form := range forms {
			what := strings.TrimSpace(id + " " + form)
			understands := func(name string) bool {
				if name == "previous" { // it has no other value
					return readers[what] != nil && readers[what]("previous=true")
				}
				return readers[what] != nil && readers[what](url.QueryEscape(name)+"="+sessionAsCookie)
			}
			var described, actual []string
			for _, p := range o.parameters {
				if name, only := p.text("name"), p.text("x-only"); p.text("in") == "query" && (only == "" || only == form) {
					described = append(described, spelling.Replace(name))
					if !understands(name) {
						t.Errorf("%s does not understand %s", what, name)
					}
				}
			}
			for _, name := range slices.Sorted(maps.Keys(candidates)) {
				if understands(name) {
					actual = append(actual, spelling.Replace(strings.ToLower(name)))
				}
			}
			sameNames(t, "parameters of "+what, described, actual)
		}
	}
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
