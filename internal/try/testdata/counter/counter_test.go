package counter

import (
	"bufio"
	"fmt"
	"net"
	"testing"
)

// TestFirstIncrement passes only with an empty Redis database.
func TestFirstIncrement(t *testing.T) {
	conn, err := net.Dial("tcp", "localhost:6379")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n")
	if response, err := bufio.NewReader(conn).ReadString('\n'); response != ":1\r\n" {
		t.Errorf("got %q, %v", response, err)
	}
}
