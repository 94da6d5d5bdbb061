//go:build ignore

// Two messages are queued. The first is larger than the server's Maximum Packet Size.
package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/url"
	"time"

	"github.com/eclipse/paho.golang/autopaho"
	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
)

const limit = 1000

func main() {
	listener, _ := net.Listen("tcp", "127.0.0.1:0")
	ctx := context.Background()
	client, _ := autopaho.NewConnection(ctx, autopaho.ClientConfig{
		ServerUrls:            []*url.URL{{Scheme: "mqtt", Host: listener.Addr().String()}},
		SessionExpiryInterval: 3600,
		ReconnectBackoff:      autopaho.NewConstantBackoff(100 * time.Millisecond),
		ClientConfig:          paho.ClientConfig{ClientID: "device"},
	})
	for _, payload := range [][]byte{make([]byte, 2*limit), []byte("next message")} {
		client.PublishViaQueue(ctx, &autopaho.QueuePublish{Publish: &paho.Publish{Topic: "t", QoS: 1, Payload: payload}})
	}

	// The server does what section 3.2.2.3.6 of the specification says.
	for n := 1; n <= 5; n++ {
		conn, _ := listener.Accept()
		packets.ReadPacket(conn) // CONNECT
		properties := &packets.Properties{MaximumPacketSize: paho.Uint32(limit)}
		(&packets.Connack{SessionPresent: n > 1, Properties: properties}).WriteTo(conn)
		packet, _ := packets.ReadPacket(conn)
		size, _ := packet.WriteTo(io.Discard)
		if size <= limit {
			fmt.Printf("connection %d: the server gets %q\n", n, packet.Content.(*packets.Publish).Payload)
			return
		}
		fmt.Printf("connection %d: %d bytes, DISCONNECT (Packet too large)\n", n, size)
		(&packets.Disconnect{ReasonCode: packets.DisconnectPacketTooLarge}).WriteTo(conn)
		conn.Close()
	}
}
