// Command start has no default listen address.
package main

import (
	"flag"
	"fmt"
	"net/http"
	"os"
)

func main() {
	listen := flag.String("listen", "", "the address")
	flag.Int("first", 0, "a number")
	flag.Int("second", 0, "a number")
	flag.Parse()
	if *listen == "" {
		fmt.Fprintln(os.Stderr, "start: which address?")
		flag.Usage()
		os.Exit(2)
	}
	panic(http.ListenAndServe(*listen, http.NotFoundHandler()))
}
