// Package earlier gives tools the source of an earlier commit, to compare it with that of today.
package earlier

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

// Tree checks a commit out to a directory of its own, which is gone once use returns. The number of
// a release stands for its commit.
func Tree(ctx context.Context, commit string, use func(dir string) error) (err error) {
	for _, r := range release.Earlier() {
		if commit == r.Number.String() {
			commit = r.Commit
		}
	}
	parent, err := claimDir()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(parent)) }()
	dir := filepath.Join(parent, "tree")
	if err := git(ctx, "add", "--quiet", "--force", "--detach", dir, commit); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, git(context.WithoutCancel(ctx), "remove", "--force", dir)) }()
	return use(dir)
}

// claimDir makes a temporary directory whose name is the same each time, unless that is taken. Go's
// build cache knows a package by its directory, so a random name would compile the tree anew.
func claimDir() (string, error) {
	for n := 0; ; n++ {
		dir := filepath.Join(os.TempDir(), fmt.Sprintf("sequitur-earlier-%d", n))
		if err := os.Mkdir(dir, 0o700); !errors.Is(err, fs.ErrExist) {
			return dir, err
		}
	}
}

func git(ctx context.Context, args ...string) error {
	if text, err := exec.CommandContext(ctx, "git", append([]string{"worktree"}, args...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("git worktree %s: %w\n%s", args[0], err, text)
	}
	return nil
}
