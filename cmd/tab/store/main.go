// Command store is the simulated store for a browser tab: cmd/tab compiles and shows it.
package main

import (
	"embed"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/netsim/lab/tab"
)

//go:embed lessons
var files embed.FS

func main() {
	tab.Run(tab.Lab{Systems: kvsim.Systems(), Find: kvsim.Find, Lessons: lessons(), Requests: []string{
		"get k0", "get k0 fresh # get k0 without a token", `put k0 "one"`, `put k0 "two"`, `put k0 "three" majority # put k0 "three" on a majority of its replicas`, "delete k0",
	}})
}

// lessons returns the embedded lessons. Each is a capsule that begins with a comment holding its title and
// explanation.
func lessons() (all []tab.Lesson) {
	entries, err := files.ReadDir("lessons")
	if err != nil {
		panic(err) // they are part of the program
	}
	for _, entry := range entries {
		text, err := files.ReadFile("lessons/" + entry.Name())
		if err != nil {
			panic(err)
		}
		all = append(all, lesson(string(text)))
	}
	return all
}

func lesson(text string) tab.Lesson {
	var comment []string
	for strings.HasPrefix(text, "# ") {
		line, rest, _ := strings.Cut(text, "\n")
		comment, text = append(comment, strings.TrimPrefix(line, "# ")), rest
	}
	return tab.Lesson{Title: comment[0], Text: strings.Join(comment[1:], " "), Capsule: text}
}
