package main

import (
	"context"
	"go/ast"
	"go/parser"
	"go/token"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/cmd/try/pasted"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// source is what the source of a program says about what it may be asked: its routes, and the JSON that it knows.
type source struct {
	routes   []route
	prefixes []string // of groups of routes
	bodies   []string
}

type route struct{ method, path string } // "" is any method

// routes suggests requests, by the source of the program and of the packages of its module.
func (t *trial) routes(ctx context.Context) (requests web.Requests, all []route) {
	list := exec.CommandContext(ctx, "go", "list", "-deps", "-f", "{{with .Module}}{{.Path}} {{$.Dir}}{{end}}", t.pkg)
	out, _ := list.Output() // without it there are only those that every program is asked
	packages := strings.Split(strings.TrimSpace(string(out)), "\n")
	own, _, _ := strings.Cut(packages[len(packages)-1], " ") // that of the program comes last
	found := source{prefixes: []string{""}, bodies: []string{"$value", `{"value":"$value"}`, "value=$value"}}
	for _, line := range packages {
		module, dir, _ := strings.Cut(strings.TrimSpace(line), " ")
		if module != own || dir == "" {
			continue
		}
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			if filepath.Ext(e.Name()) == ".go" && !strings.HasSuffix(e.Name(), "_test.go") {
				if f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, e.Name()), nil, parser.SkipObjectResolution); err == nil {
					ast.Inspect(f, found.inspect)
				}
			}
		}
	}
	requests = found.requests()
	slices.SortStableFunc(requests, func(a, b web.Request) int { return slices.Index(methods, a.Method) - slices.Index(methods, b.Method) })
	return requests, found.routes
}

func (s *source) inspect(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.CallExpr:
		s.call(n)
	case *ast.StructType:
		if body := jsonOf(n); body != "" && !slices.Contains(s.bodies, body) {
			s.bodies = append(s.bodies, body)
		}
	}
	return true
}

var pattern = regexp.MustCompile(`^(?:([A-Z]+) )?[\w.-]*(/[^\s]*)$`)

// call looks for a route in what a function gets: r.Get("/users/{id}", …), mux.HandleFunc("GET /users", …).
func (s *source) call(n *ast.CallExpr) {
	name := ""
	switch f := n.Fun.(type) {
	case *ast.SelectorExpr:
		name = f.Sel.Name
	case *ast.Ident:
		name = f.Name
	}
	method := strings.ToUpper(name)
	if !slices.Contains(methods, method) {
		method = ""
	}
	for _, a := range n.Args {
		literal, ok := a.(*ast.BasicLit)
		if !ok || literal.Kind != token.STRING {
			continue
		}
		text, _ := strconv.Unquote(literal.Value)
		if mediaType.MatchString(text) {
			continue
		}
		if slices.Contains(methods, text) { // r.Method("PUT", "/users", …)
			method = text
			continue
		}
		m := pattern.FindStringSubmatch(text)
		if m == nil || len(n.Args) < 2 && !slices.Contains([]string{"Group", "PathPrefix", "Path"}, name) {
			continue
		}
		if slices.Contains([]string{"Group", "Route", "PathPrefix", "Mount", "StripPrefix"}, name) {
			if prefix := strings.TrimSuffix(concrete(m[2]), "/"); !slices.Contains(s.prefixes, prefix) {
				s.prefixes = append(s.prefixes, prefix)
			}
			continue
		}
		found := route{method: method, path: concrete(m[2])}
		if m[1] != "" {
			found.method = m[1]
		}
		if !slices.Contains(s.routes, found) {
			s.routes = append(s.routes, found)
		}
	}
}

var mediaType = regexp.MustCompile(`^(application|audio|font|image|message|model|multipart|text|video)/`)

// methods are in the order in which they are tried: what is made first can then be changed.
var methods = []string{http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodGet}

var parameter = regexp.MustCompile(`\{\$\}|\{[^}]*\}|/:[^/]+|/\*[^/]*|<[^>]*>`)

// concrete puts a name in the place of each parameter of a path.
func concrete(path string) string {
	return parameter.ReplaceAllStringFunc(path, func(p string) string {
		switch {
		case p == "{$}":
			return ""
		case p[0] == '/':
			return "/1"
		}
		return "1"
	})
}

// jsonOf is a value of a struct with names for JSON, whose texts are $value; "" if it has none.
func jsonOf(s *ast.StructType) string {
	var members []string
	texts := false
	for _, f := range s.Fields.List {
		if f.Tag == nil {
			continue
		}
		tag, _ := strconv.Unquote(f.Tag.Value)
		name := jsonName.FindStringSubmatch(tag)
		kind, ok := f.Type.(*ast.Ident)
		if name == nil || !ok {
			continue
		}
		value := ""
		switch {
		case kind.Name == "string":
			value, texts = strconv.Quote(textOf(name[1])), true
		case kind.Name == "bool":
			value = "true"
		case strings.Contains(kind.Name, "int") || strings.HasPrefix(kind.Name, "float"):
			value = "$number"
		default:
			continue
		}
		members = append(members, strconv.Quote(name[1])+":"+value)
	}
	if len(members) == 0 || !texts && len(members) > 1 {
		return ""
	}
	return "{" + strings.Join(members, ",") + "}"
}

// textOf is a text for a member of that name: some have to look like one.
func textOf(name string) string {
	switch name = strings.ToLower(name); {
	case strings.Contains(name, "mail"):
		return "$value@example.com"
	case strings.HasSuffix(name, "url"), strings.HasSuffix(name, "uri"), strings.HasSuffix(name, "link"):
		return "https://example.com/$value"
	}
	return "$value"
}

var jsonName = regexp.MustCompile(`json:"([^",]+)`)

// requests are all that the routes allow, with the bodies of which one may be right.
func (s *source) requests() (all web.Requests) {
	add := func(r web.Request) {
		if r = pasted.WithType(r); !slices.Contains(all, r) {
			all = append(all, r)
		}
	}
	routes := append(s.routes, route{path: "/"})
	for _, r := range s.routes {
		if strings.HasSuffix(r.path, "/") { // net/http gives it all paths below, too
			routes = append(routes, route{method: r.method, path: r.path + "1"})
		}
	}
	for _, prefix := range s.prefixes {
		for _, r := range routes {
			path := prefix + r.path
			for _, method := range methods {
				if r.method != "" && r.method != method {
					continue
				}
				if method == http.MethodGet || method == http.MethodDelete {
					add(web.Request{Method: method, Path: path})
					continue
				}
				for _, body := range s.bodies {
					add(web.Request{Method: method, Path: path, Body: body})
				}
			}
		}
	}
	return all
}
