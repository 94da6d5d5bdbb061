// Command linux uses files, directories and sockets as stores and servers do, and prints the results. The tests of
// package program compare its native output with its output in the simulator.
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
	"pipes": pipes, "signals": signals, "goroutines": goroutines, "socket-files": socketFiles, "watches": watches,
	"zone": timeZone(":America/New_York"), "unknown-zone": timeZone("Nowhere"),
}

func main() { roles[os.Args[1]]() }

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// say prints a result under a name that is unique within a role.
func say(what string, results ...any) {
	for i, r := range results {
		if err, ok := r.(error); ok {
			results[i] = why(err)
		}
	}
	fmt.Printf("%s: %s\n", what, strings.TrimSpace(fmt.Sprintln(results...)))
}

// why formats an error without ports and directories, which differ from run to run.
func why(err error) string {
	if of, ok := errors.AsType[*net.OpError](err); ok {
		return of.Op + ": " + of.Err.Error()
	}
	return err.Error()
}

func put(name, text string) { check(os.WriteFile(name, []byte(text), 0o600)) }

// get returns the content of a file, or the error.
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
