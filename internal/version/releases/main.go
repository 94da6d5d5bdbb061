// Command releases prints the version number, commit and date of each earlier release. With -tag, it instead creates
// the release tags that are missing from the git clone:
//
//	go run ./internal/version/releases -tag
package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"

	"github.com/sequitur-kv/sequitur/core/release"
)

func main() {
	tag := flag.Bool("tag", false, "create the annotated tags that are missing")
	flag.Parse()
	for _, r := range release.Earlier() {
		if !*tag {
			fmt.Println(r.Number, r.Commit, r.Date)
		} else if err := createTag(".", r); err != nil {
			fmt.Fprintln(os.Stderr, "releases:", err)
			os.Exit(1)
		}
	}
}

// createTag tags a release in the clone at dir. It never moves a tag that exists.
func createTag(dir string, r release.Release) error {
	if exec.Command("git", "-C", dir, "show-ref", "--verify", "--quiet", "refs/tags/"+r.Tag()).Run() == nil {
		return nil
	}
	message := fmt.Sprintf("Sequitur %v, %s", r.Number, r.Date)
	if text, err := exec.Command("git", "-C", dir, "tag", "-a", "-m", message, r.Tag(), r.Commit).CombinedOutput(); err != nil {
		return fmt.Errorf("git tag %s: %w\n%s", r.Tag(), err, text)
	}
	fmt.Println("created", r.Tag(), "at", r.Commit)
	return nil
}
