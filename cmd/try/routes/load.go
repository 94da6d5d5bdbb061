package routes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// program holds the source of the program's own packages, with the type information that can be derived without their
// dependencies.
type program struct {
	fset      *token.FileSet
	info      *types.Info
	main      *types.Package
	functions []*ast.FuncDecl // imported packages first
	bodies    map[*types.Func]*ast.FuncDecl
	globals   map[types.Object]ast.Expr // initializers of constants and package-level variables
	named     []*types.Named
	enums     map[types.Type][]*types.Const
	own       map[*types.Package]bool
}

// packageLoader type-checks the program's own packages, and creates stubs for all others.
type packageLoader struct {
	*program
	packages map[string]*types.Package
}

// listedPackage is an entry in the output of go list.
type listedPackage struct {
	ImportPath, Dir   string
	GoFiles, CgoFiles []string
	DepOnly           bool
	Error             struct{ Err string }
	Module            struct {
		Main    bool
		Path    string
		Replace *struct{ Version string }
	}
}

// listOwnPackages returns pkg, preceded by its dependencies from its own module, the workspace and local replacements.
// Each package follows its imports.
func listOwnPackages(ctx context.Context, pkg, tags string) (all []listedPackage, err error) {
	cmd := exec.CommandContext(ctx, "go", "list", "-e", "-deps", "-json=ImportPath,Dir,GoFiles,CgoFiles,DepOnly,Error,Module")
	if tags != "" {
		cmd.Args = append(cmd.Args, "-tags="+strings.ReplaceAll(tags, " ", ","))
	}
	if strings.Contains(os.Getenv("GOFLAGS"), "-mod=mod") {
		cmd.Args = append(cmd.Args, "-mod=readonly") // do not modify go.mod
	}
	if info, err := os.Stat(pkg); err == nil && info.IsDir() {
		cmd.Dir, pkg = pkg, "."
	} else if err == nil {
		cmd.Dir, pkg = filepath.Dir(pkg), "."
	}
	var stdout, stderr bytes.Buffer
	cmd.Args, cmd.Env = append(cmd.Args, "--", pkg), append(cmd.Environ(), "GOOS=linux", "CGO_ENABLED=1")
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("go list: %w: %s", cmp.Or(ctx.Err(), err), &stderr)
	}
	var last listedPackage
	for d := json.NewDecoder(&stdout); d.More(); all = append(all, last) {
		last = listedPackage{}
		if err := d.Decode(&last); err != nil {
			return nil, err
		}
	}
	if len(last.GoFiles)+len(last.CgoFiles) == 0 {
		return nil, fmt.Errorf("package %s not found: %s", cmp.Or(cmd.Dir, pkg), last.Error.Err)
	}
	return slices.DeleteFunc(all, func(p listedPackage) bool {
		m := p.Module
		isLocal := m.Main || m.Replace != nil && m.Replace.Version == ""
		return p.DepOnly && !isLocal && (m.Path == "" || m.Path != last.Module.Path)
	}), nil
}

func loadProgram(ctx context.Context, pkg, tags string) (*program, error) {
	listed, err := listOwnPackages(ctx, pkg, tags)
	if err != nil {
		return nil, err
	}
	l := packageLoader{packages: map[string]*types.Package{}}
	l.program = &program{
		fset: token.NewFileSet(), bodies: map[*types.Func]*ast.FuncDecl{}, globals: map[types.Object]ast.Expr{},
		enums: map[types.Type][]*types.Const{}, own: map[*types.Package]bool{},
		info: &types.Info{
			Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
			Implicits: map[ast.Node]types.Object{}, Instances: map[*ast.Ident]types.Instance{},
		},
	}
	for _, p := range listed {
		var files []*ast.File
		for _, name := range slices.Concat(p.GoFiles, p.CgoFiles) {
			f, err := parser.ParseFile(l.fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if f == nil || f.Name.Name == "" || ctx.Err() != nil { // after other syntax errors, the file is used as far as it parses
				return nil, cmp.Or(ctx.Err(), err)
			}
			files = append(files, dropFuncBodiesOfLargeFile(f))
		}
		l.main = l.typeCheck(p.ImportPath, files) // the main package comes last
		l.packages[p.ImportPath] = l.main
	}
	return l.program, nil
}

var httpImportPath = regexp.MustCompile(`http|gin|echo|fiber|chi|mux|huma`)

// dropFuncBodiesOfLargeFile drops the function bodies of a very large file that imports no HTTP package. Such a file is
// usually generated, and type-checking it would dominate the running time.
func dropFuncBodiesOfLargeFile(f *ast.File) *ast.File {
	if f.FileEnd-f.FileStart < 150_000 || slices.ContainsFunc(f.Imports, func(i *ast.ImportSpec) bool { return httpImportPath.MatchString(i.Path.Value) }) {
		return f
	}
	for _, d := range f.Decls {
		if d, ok := d.(*ast.FuncDecl); ok {
			d.Body = nil
		}
	}
	return f
}

// Import returns one of the program's own packages, or an empty stub for any other package.
func (l *packageLoader) Import(path string) (*types.Package, error) {
	if l.packages[path] == nil {
		l.packages[path] = types.NewPackage(path, nameOfImport(path))
		l.packages[path].MarkComplete()
	}
	return l.packages[path], nil
}

var importSuffix = regexp.MustCompile(`[/.]v\d+$|[-.]go$`)

func nameOfImport(path string) string {
	path = importSuffix.ReplaceAllString(importSuffix.ReplaceAllString(path, ""), "")
	return path[strings.LastIndexAny(path, "/-.")+1:]
}

func (l *packageLoader) typeCheck(path string, files []*ast.File) *types.Package {
	for _, f := range files {
		l.declareImportStubs(f)
	}
	config := types.Config{Importer: l, Error: func(error) {}, DisableUnusedImportCheck: true}
	p, _ := config.Check(path, l.fset, files, l.info) // errors are expected because of the stubs
	l.own[p] = true
	for _, f := range files {
		for _, d := range f.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				if fn, ok := l.info.Defs[d.Name].(*types.Func); ok && d.Body != nil {
					l.bodies[fn] = d
					l.functions = append(l.functions, d)
				}
			case *ast.GenDecl:
				l.indexDeclaration(d)
			}
		}
	}
	return p
}

// declareImportStubs declares a stub for every name that the file f uses from a dependency whose source is not loaded.
// Each stub is a named type of unknown structure, so that the type checker still reports names such as time.Time and
// gin.Context.
func (l *packageLoader) declareImportStubs(f *ast.File) {
	others := map[string]*types.Package{}
	for _, spec := range f.Imports {
		path, _ := strconv.Unquote(spec.Path.Value)
		if p, _ := l.Import(path); !l.own[p] {
			if spec.Name != nil {
				others[spec.Name.Name] = p
			} else {
				others[p.Name()] = p
			}
		}
	}
	ast.Inspect(f, func(n ast.Node) bool {
		if s, ok := n.(*ast.SelectorExpr); ok {
			if x, ok := s.X.(*ast.Ident); ok && others[x.Name] != nil && others[x.Name].Scope().Lookup(s.Sel.Name) == nil {
				name := types.NewTypeName(token.NoPos, others[x.Name], s.Sel.Name, nil)
				types.NewNamed(name, stubUnderlyingType(name), nil)
				others[x.Name].Scope().Insert(name)
			}
		}
		return true
	})
}

// anyFunction is the signature given to stubs of library functions. It accepts any arguments and has a result of
// unknown type.
var anyFunction = types.NewSignatureType(nil, nil, nil,
	types.NewTuple(types.NewParam(token.NoPos, nil, "", types.NewSlice(types.Universe.Lookup("any").Type()))),
	types.NewTuple(types.NewParam(token.NoPos, nil, "", types.Typ[types.Invalid])), true)

var functionName = regexp.MustCompile(`(Func|Middleware|Option|Constructor|\.Handle|fiber\.Handler)$`)

// stubUnderlyingType returns the underlying type for a name in a stub package. Names that look like function types get
// a signature, because the type checker skips the arguments of a call of anything else.
func stubUnderlyingType(name *types.TypeName) types.Type {
	if functionName.MatchString(name.Pkg().Name() + "." + name.Name()) {
		return anyFunction
	}
	return types.Typ[types.Invalid]
}

func (p *program) indexDeclaration(d *ast.GenDecl) {
	for _, spec := range d.Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			if o := p.info.Defs[spec.Name]; o != nil {
				if n, ok := o.Type().(*types.Named); ok && !types.IsInterface(n) {
					p.named = append(p.named, n)
				}
			}
		case *ast.ValueSpec:
			for i, name := range spec.Names {
				o := p.info.Defs[name]
				if i < len(spec.Values) {
					p.globals[o] = spec.Values[i]
				}
				if c, ok := o.(*types.Const); ok {
					p.enums[c.Type()] = append(p.enums[c.Type()], c)
				}
			}
		}
	}
}

// formatPosition formats pos as file:line, with the file relative to the current directory.
func (p *program) formatPosition(pos token.Pos) string {
	at := p.fset.PositionFor(pos, false)
	if here, err := os.Getwd(); err == nil {
		if relative, err := filepath.Rel(here, at.Filename); err == nil {
			at.Filename = relative
		}
	}
	return fmt.Sprintf("%s:%d", filepath.ToSlash(at.Filename), at.Line)
}

// baseType returns t without aliases and pointers.
func baseType(t types.Type) types.Type {
	for {
		p, ok := types.Unalias(t).(*types.Pointer)
		if !ok {
			return types.Unalias(t)
		}
		t = p.Elem()
	}
}

// underlyingType returns the underlying type of baseType(t), or nil if t is nil.
func underlyingType(t types.Type) types.Type {
	if t == nil {
		return nil
	}
	return baseType(t).Underlying()
}

// nameOfType returns "gin.Context" for *gin.Context, and "" for an unnamed type.
func nameOfType(t types.Type) string {
	if n, ok := baseType(t).(*types.Named); ok && n.Obj().Pkg() != nil {
		return n.Obj().Pkg().Name() + "." + n.Obj().Name()
	}
	return ""
}

// isTypeFromUnloadedPackage reports whether t comes from a package that was not loaded.
func isTypeFromUnloadedPackage(t types.Type) bool {
	u := underlyingType(t)
	return u == types.Typ[types.Invalid] || u == anyFunction
}
