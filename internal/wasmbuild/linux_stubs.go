//go:build !js && !wasip1

package wasmbuild

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/printer"
	"go/token"
	"regexp"
	"slices"
	"strings"
)

// stubWriter generates the declarations that a package has on Linux but lacks on WebAssembly.
type stubWriter struct {
	wasm, linux, syscalls *parsedPackage
	text                  bytes.Buffer
}

func (b *stubWriter) writeDeclaration(d ast.Decl) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		switch {
		case d.Recv != nil:
			b.writeMethodStub(d)
		case d.Name.IsExported() && d.Type.TypeParams == nil && b.wasm.names[d.Name.Name] == nil:
			b.writeFunction(d)
		}
	case *ast.GenDecl:
		for _, s := range d.Specs {
			switch s := s.(type) {
			case *ast.TypeSpec:
				switch name := s.Name.Name; {
				case b.wasm.names[name] != nil:
				case b.syscallDeclaresSameType(name):
					b.printf("type %s = syscall.%s\n", name, name)
				default:
					b.printf("type %s\n", b.formatNode(b.linux, s))
				}
			case *ast.ValueSpec:
				if d.Tok == token.CONST && len(s.Values) == 1 && b.wasm.names[s.Names[0].Name] == nil {
					b.writeConstant(s.Names[0].Name, b.formatNode(b.linux, s.Values[0]))
				}
			}
		}
	}
}

// syscallDeclaresSameType reports whether package syscall declares an identical type with this name, so that the
// generated type can be an alias of it.
func (b *stubWriter) syscallDeclaresSameType(name string) bool {
	if b.syscalls == nil || !ast.IsExported(name) || b.wasm.names[name] != nil {
		return false
	}
	known, found := b.syscalls.names[name].(*ast.TypeSpec)
	own, isType := b.linux.names[name].(*ast.TypeSpec)
	return found && isType && (own.Assign != 0 || normalizeTypeSource(b.formatNode(b.syscalls, known)) == normalizeTypeSource(b.formatNode(b.linux, own)))
}

var paddingField = regexp.MustCompile(`\b(Pad_cgo_\d+|_)\s+\[\d+\]u?(byte|int8)\b`)

// normalizeTypeSource normalizes the source of a type by removing padding fields and spacing, which differ between
// generators.
func normalizeTypeSource(source string) string {
	return strings.Join(strings.Fields(paddingField.ReplaceAllString(source, "")), " ")
}

// writeConstant generates the declaration of a numeric, string, Errno or Signal constant. Errno and Signal constants
// get other values than on Linux, because the Linux numbers stand for different errors and signals on WebAssembly.
func (b *stubWriter) writeConstant(name, value string) {
	kind, number, converted := strings.Cut(strings.TrimPrefix(value, "syscall."), "(")
	switch {
	case !converted && !strings.Contains(value, "iota"):
		b.printf("const %s = %s\n", name, value)
	case kind != "Errno" && kind != "Signal":
	case b.syscalls == nil:
		if same := b.wasmConstantWithLinuxValue(value); same != "" {
			value = same
		} else {
			value = fmt.Sprintf("%s(100+%s", kind, number) // unused by real errors
		}
		b.printf("const %s = %s\n", name, value)
	case b.syscalls.names[name] != nil:
		b.printf("const %s = syscall.%s\n", name, name)
	}
}

// wasmConstantWithLinuxValue returns the name of an Errno or Signal constant that has the given value on Linux, and
// that the package also declares for WebAssembly. It returns "" if there is none.
func (b *stubWriter) wasmConstantWithLinuxValue(value string) (first string) {
	for name, node := range b.linux.names {
		s, ok := node.(*ast.ValueSpec)
		if !ok || b.wasm.names[name] == nil || len(s.Values) != 1 || first != "" && first < name {
			continue
		}
		if b.formatNode(b.linux, s.Values[0]) == value {
			first = name
		}
	}
	return first
}

// writeMethodStub generates a failing stub for a method of a generated type, so that the type implements the package's
// interfaces.
func (b *stubWriter) writeMethodStub(d *ast.FuncDecl) {
	receiver := b.formatNode(b.linux, d.Recv.List[0].Type)
	name := strings.TrimPrefix(receiver, "*")
	if _, isType := b.linux.names[name].(*ast.TypeSpec); !isType || b.wasm.names[name] != nil || b.syscallDeclaresSameType(name) {
		return
	}
	b.printf("func (%s) %s", receiver, d.Name.Name)
	b.writeFailingStub(d.Name.Name, b.fieldTypes(b.linux, d.Type.Params), b.fieldTypes(b.linux, d.Type.Results))
}

// writeFunction generates a function that delegates to package syscall if possible. Otherwise it generates a stub that
// returns an error, or panics if it has no error result.
func (b *stubWriter) writeFunction(d *ast.FuncDecl) {
	name := d.Name.Name
	parameters, results := b.fieldTypes(b.linux, d.Type.Params), b.fieldTypes(b.linux, d.Type.Results)
	b.printf("func %s", name)
	if !b.canDelegateToSyscall(name, parameters, results) {
		b.writeFailingStub(name, parameters, results)
		return
	}
	declared, passed := generateParamNames(parameters)
	back := "return "
	if len(results) == 0 {
		back = ""
	}
	b.printf("(%s) (%s) { %ssyscall.%s(%s) }\n", declared, strings.Join(results, ", "), back, name, passed)
}

// generateParamNames invents a name for each of the given parameter types. It returns the source text of the parameter
// list, and of the argument list that passes those parameters on.
func generateParamNames(parameters []string) (declared, passed string) {
	for i, t := range parameters {
		declared += fmt.Sprintf("p%d %s, ", i, t)
		passed += fmt.Sprintf("p%d, ", i)
	}
	return strings.TrimSuffix(declared, ", "), strings.TrimSuffix(passed, ", ")
}

// writeFailingStub generates the signature and body of an unsupported function.
func (b *stubWriter) writeFailingStub(name string, parameters, results []string) {
	declared, _ := generateParamNames(parameters)
	last := len(results) - 1
	lacks := "WorldLacks"
	if b.syscalls != nil {
		lacks = "syscall.WorldLacks"
	}
	if last >= 0 && (results[last] == "error" || strings.HasSuffix(results[last], "Errno")) {
		for i := range results {
			results[i] = fmt.Sprintf("r%d %s", i, results[i])
		}
		b.printf("(%s) (%s) { r%d = %s(%q); return }\n", declared, strings.Join(results, ", "), last, lacks, name)
		return
	}
	b.printf("(%s) (%s) { panic(%s(%q)) }\n", declared, strings.Join(results, ", "), lacks, name)
}

// canDelegateToSyscall reports whether package syscall has a function with the same name and signature.
func (b *stubWriter) canDelegateToSyscall(name string, parameters, results []string) bool {
	if b.syscalls == nil {
		return false
	}
	known, found := b.syscalls.names[name].(*ast.FuncDecl)
	if !found {
		return false
	}
	types := slices.Concat(parameters, results)
	if !slices.Equal(types, slices.Concat(b.fieldTypes(b.syscalls, known.Type.Params), b.fieldTypes(b.syscalls, known.Type.Results))) {
		return false
	}
	for _, t := range types {
		t = strings.TrimLeft(t, "*[]")
		if strings.HasPrefix(t, "...") || b.linux.names[t] != nil && !b.syscallDeclaresSameType(t) {
			return false
		}
	}
	return true
}

// fieldTypes returns the types of a parameter or result list.
func (b *stubWriter) fieldTypes(of *parsedPackage, fields *ast.FieldList) (types []string) {
	if fields != nil {
		for _, f := range fields.List {
			t := strings.TrimPrefix(b.formatNode(of, f.Type), "syscall.")
			types = append(types, slices.Repeat([]string{t}, max(1, len(f.Names)))...)
		}
	}
	return types
}

func (b *stubWriter) printf(format string, arguments ...any) {
	fmt.Fprintf(&b.text, format, arguments...)
}

func (b *stubWriter) formatNode(of *parsedPackage, node ast.Node) string {
	var text bytes.Buffer
	_ = printer.Fprint(&text, of.files, node) // cannot fail for a parsed node
	return text.String()
}
