// Package planted builds the source tree with a deliberate edit. Its directory testdata holds the planted bugs, and its
// tests check that each of them is detected.
//
// Deprecated: this package is an implementation detail of the simulator's tests. It forwards the names of release 0.5.0
// and earlier to internal/tools/planted, and gets no new ones.
package planted

import (
	"context"
	"os/exec"

	"github.com/sequitur-kv/sequitur/internal/tools/planted"
)

// Bug is a deliberate edit of the source, and the means by which it is detected.
//
// Deprecated: see the package comment.
type Bug planted.Bug

// Capsule returns the path of the bug's capsule.
//
// Deprecated: see the package comment.
func (b *Bug) Capsule() string { return (*planted.Bug)(b).Capsule() }

// DedicatedTest returns the script or unit test that the bug's file names, if any.
//
// Deprecated: see the package comment.
func (b *Bug) DedicatedTest() (what string, ok bool) { return (*planted.Bug)(b).DedicatedTest() }

// DedicatedTestFails is like Builder.DedicatedTestFails, but builds only this bug, in the tree at root. It writes its
// files to dir.
//
// Deprecated: see the package comment.
func (b *Bug) DedicatedTestFails(ctx context.Context, root, dir string) (bool, error) {
	builder, err := NewBuilder(root, []Bug{*b}, dir)
	if err != nil {
		return false, err
	}
	return builder.DedicatedTestFails(ctx, b)
}

// List reads the planted bugs in a directory. It also returns the paths of the edit files that change a constant.
//
// Deprecated: see the package comment.
func List(dir string) (bugs []Bug, constants []string, err error) {
	listed, constants, err := planted.List(dir)
	for _, bug := range listed {
		bugs = append(bugs, Bug(bug))
	}
	return bugs, constants, err
}

// Read parses the header of a bug file.
//
// Deprecated: see the package comment.
func Read(file string) (Bug, error) {
	bug, err := planted.Read(file)
	return Bug(bug), err
}

// Builder builds binaries with planted bugs.
//
// Deprecated: see the package comment.
type Builder planted.Builder

// NewBuilder returns a Builder for the tree at root that writes its binaries to dir.
//
// Deprecated: see the package comment.
func NewBuilder(root string, bugs []Bug, dir string) (*Builder, error) {
	converted := make([]planted.Bug, len(bugs))
	for i, bug := range bugs {
		converted[i] = planted.Bug(bug)
	}
	b, err := planted.NewBuilder(root, converted, dir)
	return (*Builder)(b), err
}

// Simulate returns a command that runs the simulator with a bug, or without any if bug is nil.
//
// Deprecated: see the package comment.
func (b *Builder) Simulate(ctx context.Context, bug *Bug, args ...string) (*exec.Cmd, error) {
	return (*planted.Builder)(b).Simulate(ctx, (*planted.Bug)(bug), args...)
}

// DedicatedTestFails reports whether the script or unit test that a bug's file names fails with the bug.
//
// Deprecated: see the package comment.
func (b *Builder) DedicatedTestFails(ctx context.Context, bug *Bug) (bool, error) {
	return (*planted.Builder)(b).DedicatedTestFails(ctx, (*planted.Bug)(bug))
}

// BugEnvVar is the environment variable that selects the active bug in a binary that has many bugs compiled in.
//
// Deprecated: see the package comment.
const BugEnvVar = planted.BugEnvVar

// Build builds the simulator from the tree at root with an edit, and returns the path of the binary in dir.
//
// Deprecated: see the package comment.
func Build(ctx context.Context, root, editFile, dir string) (string, error) {
	return planted.Build(ctx, root, editFile, dir)
}

// Overlay writes the files of an edit to dir, and returns the argument for the go command's -overlay flag.
//
// Deprecated: see the package comment.
func Overlay(root, editFile, dir string) (string, error) {
	return planted.Overlay(root, editFile, dir)
}

// WriteOverlay writes replacement files and their overlay list to dir, and returns the path of the list.
//
// Deprecated: see the package comment.
func WriteOverlay(texts map[string]string, dir string) (string, error) {
	return planted.WriteOverlay(texts, dir)
}

// EditLocation returns the source file and the line that the first replacement in editFile changes.
//
// Deprecated: see the package comment.
func EditLocation(root, editFile string) (file string, line int, err error) {
	return planted.EditLocation(root, editFile)
}

// LineRanges maps file paths, relative to the module root, to half-open ranges of line numbers.
//
// Deprecated: see the package comment.
type LineRanges = planted.LineRanges

// ChangedSince returns the lines under a directory that were added or modified since a commit.
//
// Deprecated: see the package comment.
func ChangedSince(ctx context.Context, commit, dir string) (LineRanges, error) {
	return planted.ChangedSince(ctx, commit, dir)
}

// Lines is the former name of LineRanges.
//
// Deprecated: use LineRanges.
type Lines = LineRanges

// Variable is the former name of BugEnvVar.
//
// Deprecated: use BugEnvVar.
const Variable = BugEnvVar

// Place is the former name of EditLocation.
//
// Deprecated: use EditLocation.
func Place(root, editFile string) (file string, line int, err error) {
	return EditLocation(root, editFile)
}

// Aimed is the former name of DedicatedTest.
//
// Deprecated: use DedicatedTest.
func (b *Bug) Aimed() (what string, ok bool) { return b.DedicatedTest() }

// AimedFails is the former name of DedicatedTestFails.
//
// Deprecated: use DedicatedTestFails.
func (b *Builder) AimedFails(ctx context.Context, bug *Bug) (bool, error) {
	return b.DedicatedTestFails(ctx, bug)
}

// AimedFails is the former name of DedicatedTestFails.
//
// Deprecated: use DedicatedTestFails.
func (b *Bug) AimedFails(ctx context.Context, root, dir string) (bool, error) {
	return b.DedicatedTestFails(ctx, root, dir)
}
