// Package docs checks the links and figures of the documentation, and runs its commands.
package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	fenced   = regexp.MustCompile("(?ms)^```.*?^```")
	span     = regexp.MustCompile("`[^`]*`")
	link     = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	title    = regexp.MustCompile(`(?m)^#+ (.*)`)
	noAnchor = regexp.MustCompile(`[^\w\- ]`)
)

// prose returns the text of a page without its code blocks.
func prose(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return fenced.ReplaceAllString(string(text), "")
}

// allPages returns the files of the documentation.
func allPages() []string {
	top, _ := filepath.Glob("../../../*.md")
	docs, _ := filepath.Glob("../../../docs/*.md")
	manuals, _ := filepath.Glob("../../../docs/*/*.md")
	return slices.Concat(top, docs, manuals)
}

// TestLinks checks that every relative link in the documentation points to an existing file and heading.
func TestLinks(t *testing.T) {
	count := 0
	for _, page := range allPages() {
		for _, found := range link.FindAllStringSubmatch(span.ReplaceAllString(prose(t, page), ""), -1) {
			if strings.Contains(found[1], "://") {
				continue
			}
			count++
			path, anchor, _ := strings.Cut(found[1], "#")
			target := page
			if path != "" {
				target = filepath.Join(filepath.Dir(page), path)
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: %s links to a missing file", page, found[1])
			} else if anchor != "" && !slices.ContainsFunc(title.FindAllStringSubmatch(prose(t, target), -1), func(heading []string) bool {
				return strings.ReplaceAll(noAnchor.ReplaceAllString(strings.ToLower(heading[1]), ""), " ", "-") == anchor
			}) {
				t.Errorf("%s: %s links to a missing heading", page, found[1])
			}
		}
	}
	if count < 100 {
		t.Errorf("only %d links were found", count)
	}
}
