//go:build ignore

// A power loss after RepackObjects or Fetch takes commits that were on the disk long before.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/go-git/go-git/v6"
	"github.com/go-git/go-git/v6/plumbing/object"
)

func main() {
	if os.Args[1] == "before" {
		origin := must(git.PlainInit("repacked", false))
		commit(origin, "first")
		clone := must(git.PlainClone("fetched", &git.CloneOptions{URL: must(filepath.Abs("repacked"))}))
		commit(origin, "second")
		check(exec.Command("sync", "-f", ".").Run()) // all of that is old, and safely on the disk

		fmt.Println("Fetch:", clone.Fetch(&git.FetchOptions{}))
		fmt.Println("RepackObjects:", origin.RepackObjects(&git.RepackConfig{}))
		return
	}

	for _, dir := range []string{"fetched", "repacked"} {
		repo := must(git.PlainOpen(dir))
		_, err := repo.CommitObject(must(repo.Head()).Hash())
		fmt.Printf("%s: CommitObject(HEAD): %v\n", dir, err)
		fmt.Printf("%s: git log: %v\n", dir, exec.Command("git", "-C", dir, "log").Run())
	}
}

func commit(repo *git.Repository, message string) {
	author := &object.Signature{Name: "A", Email: "a@example.com"}
	must(must(repo.Worktree()).Commit(message, &git.CommitOptions{Author: author, AllowEmptyCommits: true}))
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
