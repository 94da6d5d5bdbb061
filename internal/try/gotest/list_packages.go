//go:build !js && !wasip1

package gotest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
)

// Package is a package that has tests.
type Package struct {
	ImportPath string
	Dir        string
	Module     string // module path
	Root       string // module root directory
	Files      []string
}

// PathInModule returns the path of the package relative to its module.
func (p *Package) PathInModule() string {
	return strings.Trim(strings.TrimPrefix(p.ImportPath, p.Module), "/")
}

// ListPackages returns the packages that match the go test patterns and have tests. Build flags may precede the
// patterns.
func ListPackages(ctx context.Context, tags string, patterns ...string) ([]Package, error) {
	args := []string{"list", "-e", "-json=ImportPath,Dir,Module,TestGoFiles,XTestGoFiles,Error"}
	if tags != "" { // an empty flag would override GOFLAGS
		args = append(args, "-tags", tags)
	}
	cmd := exec.CommandContext(ctx, "go", append(args, patterns...)...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return nil, errors.New(cmp.Or(strings.TrimSpace(errs.String()), err.Error()))
	}
	var all []Package
	for decoder := json.NewDecoder(bytes.NewReader(out)); ; {
		var p struct {
			ImportPath, Dir           string
			Module                    *struct{ Path, Dir string }
			TestGoFiles, XTestGoFiles []string
			Error                     *struct{ Err string }
		}
		if err := decoder.Decode(&p); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		files := append(p.TestGoFiles, p.XTestGoFiles...)
		switch {
		case p.Error != nil && len(files) == 0:
			return nil, errors.New(strings.TrimSpace(p.Error.Err))
		case len(files) == 0:
			continue
		}
		one := Package{ImportPath: p.ImportPath, Dir: p.Dir, Module: p.ImportPath, Root: p.Dir, Files: files}
		if p.Module != nil && p.Module.Dir != "" {
			one.Module, one.Root = p.Module.Path, filepath.Clean(p.Module.Dir)
		}
		all = append(all, one)
	}
}
