// Command power modifies files in one of many ways. A test then cuts the power, and compares the remaining files on a
// real file system with those in the simulator.
package main

import (
	"fmt"
	"os"
	"strings"
	"time"
)

// steps are the modifications, made after a full sync. Initially, file a holds "0123456789" and file b holds "new".
var steps = map[string]func(){
	"a new file: synced":                            func() { put("c", "c"); syncs("c") },
	"a new file in a new directory: synced":         func() { check(os.Mkdir("d", 0o700)); put("d/c", "c"); syncs("d/c") },
	"renamed over another: then synced":             func() { check(os.Rename("b", "a")); syncs("a") },
	"renamed over another: another file synced":     func() { check(os.Rename("b", "a")); put("c", "c"); syncs("c") },
	"renamed: the directory synced":                 func() { check(os.Rename("b", "c")); syncs(".") },
	"removed: another file synced":                  func() { check(os.Remove("a")); put("c", "c"); syncs("c") },
	"cut: the directory synced":                     func() { check(os.Truncate("a", 3)); put("c", ""); syncs(".") },
	"cut: another file synced":                      func() { check(os.Truncate("a", 3)); put("c", "c"); syncs("c") },
	"made longer: the directory synced":             func() { check(os.Truncate("a", 20)); put("c", ""); syncs(".") },
	"appended before another sync":                  func() { add("a", "abc"); put("c", "c"); syncs("c") },
	"appended over a page before another sync":      func() { add("a", strings.Repeat("x", 5000)); put("c", "c"); syncs("c") },
	"overwritten before another sync":               func() { over("a", "abc"); put("c", "c"); syncs("c") },
	"appended":                                      func() { add("a", "abc") },
	"renamed over another":                          func() { check(os.Rename("b", "a")) },
	"removed":                                       func() { check(os.Remove("a")) },
	"a new file":                                    func() { put("c", "c") },
	"replaced by a new file":                        func() { put("n", "fresh"); check(os.Rename("n", "a")) },
	"replaced by a new file: another synced":        func() { put("n", "fresh"); check(os.Rename("n", "a")); put("c", "c"); syncs("c") },
	"written anew":                                  func() { put("a", "fresh") },
	"written anew: another file synced":             func() { put("a", "fresh"); put("c", "c"); syncs("c") },
	"another file synced before it is closed":       func() { keep("a", "fresh"); put("c", "c"); syncs("c") },
	"renamed over another: a file synced as it was": func() { check(os.Rename("b", "a")); syncs("still") },
}

func main() {
	what := os.Args[1]
	switch _, err := os.Stat("begun"); {
	case what == "steps":
		for name := range steps {
			fmt.Println(name)
		}
	case what == "left", err == nil:
		left()
	default:
		put("a", "0123456789")
		put("b", "new")
		put("still", "")
		put("begun", "")
		syncs("a", "b", "still", "begun", ".")
		steps[what]()
	}
	if len(os.Args) < 3 { // in the simulator, wait for the power loss
		time.Sleep(time.Hour)
	}
}

// left prints all files, with NUL bytes made visible.
func left() {
	var all []string
	for _, name := range []string{"a", "b", "c", "d/c"} {
		text, err := os.ReadFile(name)
		if err != nil {
			continue
		}
		all = append(all, fmt.Sprintf("%s %d %.16q", name, len(text), text))
	}
	fmt.Println(strings.Join(all, ", "))
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func put(name, text string) { check(os.WriteFile(name, []byte(text), 0o600)) }

func add(name, text string) { change(name, os.O_APPEND, text) }

func over(name, text string) { change(name, 0, text) }

func change(name string, flags int, text string) {
	f, err := os.OpenFile(name, os.O_WRONLY|flags, 0)
	check(err)
	_, err = f.WriteString(text)
	check(err)
	check(f.Close())
}

// keep rewrites a file and leaves it open.
func keep(name, text string) {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_TRUNC, 0)
	check(err)
	_, err = f.WriteString(text)
	check(err)
	open = append(open, f)
}

var open []*os.File

func syncs(names ...string) {
	for _, name := range names {
		f, err := os.Open(name)
		check(err)
		check(f.Sync())
		check(f.Close())
	}
}
