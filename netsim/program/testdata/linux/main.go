// Command linux does what stores and servers do with files, directories and sockets, and prints what
// comes of it. The tests of package program run it natively and in a world, and compare.
// Every socket is on the loopback.
package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
)

var roles = map[string]func(){
	"files": files, "flags": flags, "modes": modes, "lengths": lengths, "removed": removed, "times": times, "locks": locks, "parts": parts, "maps": maps,
	"directories": directories, "renames": renames, "paths": paths, "below": below, "links": links,
	"connections": connections, "resets": resets, "deadlines": deadlines, "ports": ports, "datagrams": datagrams, "sockets": sockets,
	"process": process, "errors": texts, "calls": calls, "numbers": numbers, "shapes": shapes,
}

func main() { roles[os.Args[1]]() }

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// say prints a result under a name that is its own within a role.
func say(what string, results ...any) {
	for i, r := range results {
		if err, ok := r.(error); ok {
			results[i] = why(err)
		}
	}
	fmt.Printf("%s: %s\n", what, strings.TrimSpace(fmt.Sprintln(results...)))
}

// why is an error without ports and directories, which differ from run to run.
func why(err error) string {
	if of, ok := errors.AsType[*net.OpError](err); ok {
		return of.Op + ": " + of.Err.Error()
	}
	return err.Error()
}

func put(name, text string) { check(os.WriteFile(name, []byte(text), 0o600)) }

// get is the text of a file, or why there is none.
func get(name string) string {
	text, err := os.ReadFile(name)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

func open(name string, flags int) *os.File {
	f, err := os.OpenFile(name, flags, 0o600)
	check(err)
	return f
}

// second is the second of two results.
func second[T any](_ T, err error) error { return err }
