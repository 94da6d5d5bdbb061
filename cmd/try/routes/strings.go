package routes

import (
	"go/token"
	"path"
	"regexp"
	"strings"
)

var verb = regexp.MustCompile(`%[-+# 0-9.]*[a-zA-Z]`)

// text evaluates the standard library functions that build and split paths. It reports whether f is one of them.
func (w *walker) text(f *external, recv value, args []value) (value, bool) {
	if re, ok := recv.(regexpValue); ok {
		return w.match(re, f.name, at(args, 0)), true
	}
	s, known := textOf(at(args, 0))
	switch name := f.pkg + "." + f.name; {
	case name == "fmt.Sprintf" && known:
		i := 0
		return derived(verb.ReplaceAllStringFunc(s, func(string) string { i++; return formatValue(at(args, i)) }), args...), true
	case isOneOf(name, "path.Join", "url.JoinPath", "filepath.Join"):
		var pieces []string
		for _, a := range args {
			pieces = append(pieces, formatValue(a))
		}
		return derived(path.Join(pieces...), args...), true
	case isOneOf(name, "regexp.MustCompile", "regexp.Compile") && known:
		return regexpValue(s), true
	case name == "slices.Contains" && len(args) == 2:
		return w.contains(args[0], args[1]), true
	case name == "strings.Join":
		l, ok := at(args, 0).(*list)
		if !ok || l.open {
			return nil, true
		}
		var pieces []string
		for _, item := range l.items {
			pieces = append(pieces, formatValue(item))
		}
		return derived(strings.Join(pieces, formatValue(at(args, 1))), append(args, scalar{from: l.from})...), true
	case known && (isOneOf(f.pkg, "strings", "path", "filepath") || isOneOf(name, "url.PathUnescape", "url.QueryUnescape")):
		return w.stringCall(f.name, s, args), true
	}
	return nil, false
}

func (w *walker) contains(in, v value) value {
	l, ok := in.(*list)
	if !ok {
		return nil
	}
	if in, ok := v.(*input); ok {
		in.oneOf(l.items...)
	}
	if s, _ := v.(scalar); s.from == 0 || len(l.items) == 0 {
		return nil
	}
	var found value = scalar{is: false}
	for _, item := range l.items {
		found = logic(token.LOR, found, w.compare(token.EQL, v, item))
	}
	return found
}

func (w *walker) stringCall(name, s string, args []value) value {
	of := func(is any) value { return derived(is, args...) }
	subject := args[0].(scalar)
	switch name {
	case "ToUpper":
		return of(strings.ToUpper(s))
	case "ToLower":
		return of(strings.ToLower(s))
	case "TrimSpace", "PathUnescape", "QueryUnescape":
		return of(strings.TrimSpace(s))
	case "Clean":
		return of(path.Clean(s))
	case "Base":
		w.visit.slicedPath = w.visit.slicedPath || subject.from&fromPath != 0
		return of(path.Base(s))
	case "Fields":
		return pieces(strings.Fields(s), subject)
	}
	t, known := textOf(at(args, 1))
	if !known {
		if strings.HasPrefix(name, "Trim") {
			w.visit.slicedPath = w.visit.slicedPath || subject.from&fromPath != 0
			return asGuess(subject)
		}
		return nil
	}
	if subject.from&fromPath != 0 {
		w.visit.searched(name, s, t)
	}
	switch name {
	case "EqualFold":
		return w.compare(token.EQL, subject, args[1])
	case "Split", "SplitN":
		n, ok := scalarOf[int](at(args, 2))
		if !ok {
			n = -1
		}
		return pieces(strings.SplitN(s, t, n), subject)
	case "Replace", "ReplaceAll":
		return of(strings.ReplaceAll(s, t, formatValue(at(args, 2))))
	case "Cut":
		before, after, found := strings.Cut(s, t)
		return tuple{of(before), of(after), of(found)}
	case "CutPrefix":
		return tuple{of(strings.TrimPrefix(s, t)), of(strings.HasPrefix(s, t))}
	case "CutSuffix":
		return tuple{of(strings.TrimSuffix(s, t)), of(strings.HasSuffix(s, t))}
	}
	if f, ok := trims[name]; ok {
		return of(f(s, t))
	}
	if f, ok := searches[name]; ok {
		return of(f(s, t))
	}
	if f, ok := positions[name]; ok {
		return of(f(s, t))
	}
	return nil
}

var (
	trims = map[string]func(string, string) string{
		"TrimPrefix": strings.TrimPrefix, "TrimSuffix": strings.TrimSuffix,
		"Trim": strings.Trim, "TrimLeft": strings.TrimLeft, "TrimRight": strings.TrimRight,
	}
	searches  = map[string]func(string, string) bool{"HasPrefix": strings.HasPrefix, "HasSuffix": strings.HasSuffix, "Contains": strings.Contains}
	positions = map[string]func(string, string) int{"Index": strings.Index, "LastIndex": strings.LastIndex, "Count": strings.Count}
)

func pieces(all []string, of scalar) value {
	l := &list{from: of.from}
	for _, s := range all {
		l.items = append(l.items, derived(s, of))
	}
	return l
}

// match interprets a method call on a regular expression.
func (w *walker) match(re regexpValue, name string, subject value) value {
	if in, ok := subject.(*input); ok && strings.Contains(string(re), "@") {
		in.Format = "email"
	}
	s, _ := subject.(scalar)
	text, _ := s.is.(string)
	if s.from&fromPath == 0 || name != "MatchString" || !strings.HasPrefix(strings.TrimPrefix(string(re), "^"), "/") {
		if s.from&fromPath != 0 && strings.HasPrefix(string(re), "^/") {
			w.visit.propose(withHoles(pathOfExpression(string(re))))
			w.visit.slicedPath = true
		}
		return nil
	}
	wanted := withHoles(pathOfExpression(string(re)))
	w.visit.propose(wanted)
	w.visit.slicedPath = true
	return scalar{is: text == wanted, from: fromPath}
}
