// Command tutorial presents the store's scenarios and lessons in a browser. cmd/tab compiles it to WebAssembly and
// serves it.
package main

import (
	"embed"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/netsim/lab/tab"
)

//go:embed lessons
var lessonFiles embed.FS

func main() { tab.Run(newLab()) }

// newLab returns the content of the page.
func newLab() tab.Lab {
	return tab.Lab{Systems: slices.DeleteFunc(kvsim.Systems(), kvsim.IsHeavy), Find: kvsim.Find, Lessons: loadLessons(), Requests: []string{
		"get k0", "get k0 fresh # get k0 without a token", `put k0 "one"`, `put k0 "two"`, `put k0 "three" majority # put k0 "three" on a majority of its replicas`, "delete k0",
	}}
}

// loadLessons returns the embedded lessons. Each lesson is a capsule, a file that reproduces one simulated run,
// preceded by a comment with the lesson's title and explanation.
func loadLessons() (all []tab.Lesson) {
	entries, err := lessonFiles.ReadDir("lessons")
	if err != nil {
		panic(err) // they are part of the program
	}
	for _, entry := range entries {
		text, err := lessonFiles.ReadFile("lessons/" + entry.Name())
		if err != nil {
			panic(err)
		}
		all = append(all, parseLesson(string(text)))
	}
	return all
}

func parseLesson(text string) tab.Lesson {
	var comment []string
	for strings.HasPrefix(text, "# ") {
		line, rest, _ := strings.Cut(text, "\n")
		comment, text = append(comment, strings.TrimPrefix(line, "# ")), rest
	}
	return tab.Lesson{Title: comment[0], Text: strings.Join(comment[1:], " "), Capsule: text}
}
