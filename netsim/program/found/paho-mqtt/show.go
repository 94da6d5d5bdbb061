//go:build ignore

// A device restarts with five unacknowledged readings in its FileStore, and publishes its status.
package main

import (
	"fmt"
	"net"
	"os"
	"time"

	mqtt "github.com/eclipse/paho.mqtt.golang"
	"github.com/eclipse/paho.mqtt.golang/packets"
)

func main() {
	dir, _ := os.MkdirTemp("", "store")
	defer os.RemoveAll(dir)
	listener, _ := net.Listen("tcp", "127.0.0.1:0")
	options := mqtt.NewClientOptions().AddBroker(listener.Addr().String()).SetClientID("device").
		SetCleanSession(false).SetStore(mqtt.NewFileStore(dir)).SetMaxResumePubInFlight(1)

	go broker(listener, func(*packets.PublishPacket, net.Conn) {}) // acknowledges nothing
	client := mqtt.NewClient(options)
	client.Connect().Wait()
	for i := 1; i <= 5; i++ {
		client.Publish("readings", 1, false, fmt.Sprint("reading ", i))
	}
	client.Disconnect(30_000)

	published := make(chan struct{})
	go broker(listener, func(p *packets.PublishPacket, conn net.Conn) {
		<-published // the first PUBACK is slow
		if p.TopicName == "readings" {
			fmt.Println("the broker gets", string(p.Payload))
		}
		(&packets.PubackPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Puback}, MessageID: p.MessageID}).Write(conn)
	})
	client = mqtt.NewClient(options.SetOnConnectHandler(func(c mqtt.Client) {
		time.Sleep(2 * time.Second) // only so that the same reading is hit each time
		c.Publish("status", 1, true, "online")
		close(published)
	}))
	client.Connect().Wait()
	client.Publish("status", 1, true, "offline").Wait()
}

// broker serves one connection.
func broker(listener net.Listener, onPublish func(*packets.PublishPacket, net.Conn)) {
	conn, _ := listener.Accept()
	packets.ReadPacket(conn) // CONNECT
	packets.NewControlPacket(packets.Connack).Write(conn)
	for p, err := packets.ReadPacket(conn); err == nil; p, err = packets.ReadPacket(conn) {
		if publish, ok := p.(*packets.PublishPacket); ok {
			onPublish(publish, conn)
		}
	}
}
