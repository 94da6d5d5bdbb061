// Code generated in this form, and not by a program: DO NOT EDIT.

// Command recursion recurses to the depth in its argument. As generated code, it has no interruption points and tiny frames.
package main

import (
	"os"
	"strconv"
)

func main() {
	depth, _ := strconv.Atoi(os.Args[1])
	println(even(depth))
}

//go:noinline
func even(n int) int {
	if n == 0 {
		return 0
	}
	return odd(n-1) + 1
}

//go:noinline
func odd(n int) int { return even(n-1) + 1 }
