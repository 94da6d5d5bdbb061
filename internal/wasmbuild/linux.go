//go:build !js && !wasip1

package wasmbuild

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/build"
	"go/format"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// Most programs that fail to compile for WebAssembly only lack declarations that some package has on Linux. Instead
// of listing those by hand, the build generates a file with the missing declarations from the package's Linux source.
// Constants and types are copied. Functions fail, and report their name to the simulator.

// parsedPackage is a parsed package for one platform, with its declarations indexed by name.
type parsedPackage struct {
	files *token.FileSet
	all   []*ast.File
	names map[string]ast.Node
}

// generateLinuxStubs generates a Go file with the declarations that the package in dir has on Linux but lacks on
// WebAssembly. others holds files that replace or add to those in dir. syscalls is the parsed package syscall, to which
// the generated declarations delegate where possible; it is nil when generating for package syscall itself. The
// returned package includes the generated file.
func generateLinuxStubs(dir string, others map[string][]byte, syscalls *parsedPackage) ([]byte, *parsedPackage, error) {
	here, err := parsePackage(dir, others, "wasip1", "wasm")
	if err != nil {
		return nil, nil, err
	}
	there, err := parsePackage(dir, nil, "linux", "amd64")
	if err != nil {
		return nil, nil, err
	}
	b := stubWriter{wasm: here, linux: there, syscalls: syscalls}
	for _, f := range there.all {
		for _, d := range f.Decls {
			b.writeDeclaration(d)
		}
	}
	var text bytes.Buffer
	fmt.Fprintf(&text, "// Generated from the Linux source.\n\npackage %s\n\n", there.all[0].Name.Name)
	imported := map[string]bool{}
	for _, f := range there.all {
		for _, i := range f.Imports {
			name := path.Base(strings.Trim(i.Path.Value, `"`))
			if !imported[name] && regexp.MustCompile(`\b`+name+`\.[A-Z]`).Match(b.text.Bytes()) {
				imported[name] = true
				fmt.Fprintf(&text, "import %s\n", i.Path.Value)
			}
		}
	}
	text.Write(b.text.Bytes())
	made, err := format.Source(text.Bytes())
	if err == nil {
		err = here.parseFile("", made)
	}
	return made, here, err
}

// parsePackage parses the package in dir for the given platform.
func parsePackage(dir string, others map[string][]byte, system, arch string) (*parsedPackage, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	s, on := &parsedPackage{files: token.NewFileSet(), names: map[string]ast.Node{}}, build.Default
	on.GOOS, on.GOARCH, on.CgoEnabled = system, arch, false
	for _, e := range entries {
		name := filepath.Join(dir, e.Name())
		if filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || others[name] != nil {
			continue
		}
		if match, err := on.MatchFile(dir, e.Name()); err != nil || !match {
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		if err := s.parseFile(name, text); err != nil {
			return nil, err
		}
	}
	for name, text := range others {
		if filepath.Dir(name) == dir {
			if err := s.parseFile(name, text); err != nil {
				return nil, err
			}
		}
	}
	return s, nil
}

// parseFile adds a file to the package.
func (s *parsedPackage) parseFile(name string, text []byte) error {
	f, err := parser.ParseFile(s.files, name, text, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	s.all = append(s.all, f)
	for _, d := range f.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			if d.Recv == nil {
				s.names[d.Name.Name] = d
			}
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					s.names[spec.Name.Name] = spec
				case *ast.ValueSpec:
					for _, name := range spec.Names {
						s.names[name.Name] = spec
					}
				}
			}
		}
	}
	return nil
}
