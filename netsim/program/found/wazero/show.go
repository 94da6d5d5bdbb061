//go:build ignore

// Built for wasip1, this program takes a wrong branch in wazero's compiler.
package main

import "fmt"

//go:noinline
func printWithout(mask int, all []int) {
	for _, flags := range all {
		if flags&mask > 0 {
			continue
		}
		fmt.Printf("%03b has no bit of %03b\n", flags, mask)
	}
}

func main() {
	printWithout(0b100, []int{0b001, 0b101})
}
