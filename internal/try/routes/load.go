package routes

import (
	"cmp"
	"context"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
	"github.com/sequitur-kv/sequitur/internal/try/project"
	"github.com/sequitur-kv/sequitur/internal/try/source"
)

// program holds the source of the program's own packages, with the type information that can be derived without their
// dependencies.
type program struct {
	fset      *token.FileSet
	info      *types.Info
	main      *types.Package
	files     []*ast.File
	functions []*ast.FuncDecl // imported packages first
	bodies    map[*types.Func]*ast.FuncDecl
	globals   map[types.Object]ast.Expr // initializers of constants and package-level variables
	named     []*types.Named
	enums     map[types.Type][]*types.Const
	own       map[*types.Package]bool
	imported  map[string]*types.Package // by import path, including stubs
	modules   *fallback.LocalModules
}

// loadProgram type-checks the program's own packages, and creates stubs for all others.
func loadProgram(ctx context.Context, pkg, tags string) (*program, error) {
	p := &program{
		fset: token.NewFileSet(), bodies: map[*types.Func]*ast.FuncDecl{}, globals: map[types.Object]ast.Expr{},
		enums: map[types.Type][]*types.Const{}, own: map[*types.Package]bool{}, imported: map[string]*types.Package{},
		info: &types.Info{
			Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
			Implicits: map[ast.Node]types.Object{}, Instances: map[*ast.Ident]types.Instance{},
		},
	}
	dir := fallback.LocalPackageDir(pkg)
	p.modules = fallback.FindLocalModules(dir, tags)
	if dir == "" || p.modules.Partial { // otherwise the go command would only add downloads and ways to fail
		listed, err := source.Load(ctx, p.fset, pkg, tags)
		for _, own := range listed {
			p.main = p.typeCheck(own.ImportPath, own.Files) // the main package comes last
			p.imported[own.ImportPath] = p.main
		}
		if err == nil || dir == "" {
			return p, err
		}
	}
	files, err := p.modules.ParseDir(p.fset, dir)
	if err = cmp.Or(ctx.Err(), err); err == nil {
		p.main = p.typeCheck("main", files)
	}
	return p, err
}

// Import returns one of the program's own packages, or an empty stub for any other package.
func (p *program) Import(path string) (*types.Package, error) {
	if known := p.imported[path]; known != nil {
		return known, nil
	}
	p.imported[path] = types.NewPackage(path, nameOfImport(path)) // also breaks import cycles
	p.imported[path].MarkComplete()
	if dir := p.modules.Dir(path); dir != "" {
		if files, err := p.modules.ParseDir(p.fset, dir); err == nil {
			p.imported[path] = p.typeCheck(path, files)
		}
	}
	return p.imported[path], nil
}

var importSuffix = regexp.MustCompile(`[/.]v\d+$|[-.]go$`)

func nameOfImport(path string) string {
	path = importSuffix.ReplaceAllString(importSuffix.ReplaceAllString(path, ""), "")
	return path[strings.LastIndexAny(path, "/-.")+1:]
}

func (p *program) typeCheck(path string, files []*ast.File) *types.Package {
	for _, f := range files {
		p.declareImportStubs(f)
	}
	config := types.Config{Importer: p, Error: func(error) {}, DisableUnusedImportCheck: true}
	pkg, _ := config.Check(path, p.fset, files, p.info) // errors are expected because of the stubs
	p.own[pkg], p.files = true, append(p.files, files...)
	for _, f := range files {
		for _, d := range f.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				if fn, ok := p.info.Defs[d.Name].(*types.Func); ok && d.Body != nil {
					p.bodies[fn] = d
					p.functions = append(p.functions, d)
				}
			case *ast.GenDecl:
				p.indexDeclaration(d)
			}
		}
	}
	return pkg
}

// declareImportStubs declares a stub for every name that the file f uses from a dependency whose source is not loaded.
// Each stub is a named type of unknown structure, so that the type checker still reports names such as time.Time and
// gin.Context.
func (p *program) declareImportStubs(f *ast.File) {
	others := map[string]*types.Package{}
	for _, spec := range f.Imports {
		path, _ := strconv.Unquote(spec.Path.Value)
		pkg, _ := p.Import(path)
		if name := cmp.Or(spec.Name, ast.NewIdent(pkg.Name())); !p.own[pkg] {
			others[name.Name] = pkg
		}
	}
	for n := range ast.Preorder(f) {
		if s, ok := n.(*ast.SelectorExpr); ok {
			if x, ok := s.X.(*ast.Ident); ok && others[x.Name] != nil && others[x.Name].Scope().Lookup(s.Sel.Name) == nil {
				name := types.NewTypeName(token.NoPos, others[x.Name], s.Sel.Name, nil)
				types.NewNamed(name, stubUnderlyingType(name), nil)
				others[x.Name].Scope().Insert(name)
			}
		}
	}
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
	return fmt.Sprintf("%s:%d", project.Relative(at.Filename), at.Line)
}

// baseType returns t without aliases and pointers.
func baseType(t types.Type) types.Type {
	if p, ok := types.Unalias(t).(*types.Pointer); ok {
		return baseType(p.Elem())
	}
	return types.Unalias(t)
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
