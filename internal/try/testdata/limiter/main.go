// Command limiter counts requests in Redis for a minute. Unless its argument is "fixed", it reads the count with a second
// command, so two first requests can both see 2, and neither sets the expiry.
package main

import (
	"bufio"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
)

// redis runs a command whose reply is a number or a string.
func redis(words ...string) string {
	conn, err := net.Dial("tcp", "localhost:6379")
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close()
	request := fmt.Sprintf("*%d\r\n", len(words))
	for _, word := range words {
		request += fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
	}
	fmt.Fprint(conn, request)
	reply := bufio.NewScanner(conn)
	if reply.Scan(); strings.HasPrefix(reply.Text(), "$") {
		reply.Scan()
	}
	return strings.TrimPrefix(reply.Text(), ":")
}

func main() {
	http.HandleFunc("GET /quote", func(w http.ResponseWriter, _ *http.Request) {
		count := redis("INCR", "hits")
		if !slices.Contains(os.Args, "fixed") {
			count = redis("GET", "hits")
		}
		if count == "1" {
			redis("EXPIRE", "hits", "60")
		}
		if len(count) > 1 {
			w.WriteHeader(http.StatusTooManyRequests)
		}
	})
	log.Fatal(http.ListenAndServe(":8080", nil))
}
