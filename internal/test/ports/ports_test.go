package ports

import (
	"net"
	"strconv"
	"testing"
)

func TestReservationOutlastsServers(t *testing.T) {
	addresses := For(t, 3)
	first, _ := strconv.Atoi(Of(addresses[0]))
	for i, address := range addresses {
		if Of(address) != strconv.Itoa(first+i) {
			t.Fatalf("the ports of %v are not consecutive", addresses)
		}
		for range 2 {
			if socket, err := bind(first + i); err == nil {
				socket.Close()
				t.Fatalf("%s was reserved twice", address)
			}
			if conn, err := net.Dial("tcp", address); err == nil {
				conn.Close()
				t.Fatalf("%s accepts connections without a server", address)
			}
			listener, err := net.Listen("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			listener.Close()
		}
	}
}
