// Package checkout checks out an earlier commit, so that tools can compare it with the current tree.
package checkout

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/sequitur-kv/sequitur/core/release"
)

// WithTree checks out a commit into a temporary directory, calls fn with that directory, and removes it. commit may
// also be a release number.
func WithTree(ctx context.Context, commit string, fn func(dir string) error) (err error) {
	for _, r := range release.Earlier() {
		if commit == r.Number.String() {
			commit = r.Commit
		}
	}
	parent, err := createStableTempDir()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(parent)) }()
	dir := filepath.Join(parent, "tree")
	if err := runGitWorktree(ctx, "add", "--quiet", "--force", "--detach", dir, commit); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, runGitWorktree(context.WithoutCancel(ctx), "remove", "--force", dir)) }()
	return fn(dir)
}

// createStableTempDir creates a temporary directory with the same name each time, unless that name is taken. Go's build
// cache keys packages by directory, so a random name would recompile the tree.
func createStableTempDir() (string, error) {
	for n := 0; ; n++ {
		dir := filepath.Join(os.TempDir(), fmt.Sprintf("sequitur-earlier-%d", n))
		if err := os.Mkdir(dir, 0o700); !errors.Is(err, fs.ErrExist) {
			return dir, err
		}
	}
}

func runGitWorktree(ctx context.Context, args ...string) error {
	if text, err := exec.CommandContext(ctx, "git", append([]string{"worktree"}, args...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("git worktree %s: %w\n%s", args[0], err, text)
	}
	return nil
}
