// Command mochi-mqtt shows that a subscriber with a queued QoS 1 message is locked out after a broker restart.
package main

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/alicebob/miniredis/v2"
	mqtt "github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/hooks/auth"
	"github.com/mochi-mqtt/server/v2/hooks/storage/redis"
	"github.com/mochi-mqtt/server/v2/listeners"

	"github.com/sequitur-kv/sequitur/netsim/program/found/internal/demo"
)

const connect = "\x10\x0f\x00\x04MQTT\x04\x00\x00\x3c\x00\x03sub" // MQTT 3.1.1, clean session off
const subscribe = "\x82\x06\x00\x01\x00\x01t\x01"                 // topic "t", QoS 1
const disconnect = "\xe0\x00"

func main() {
	db := demo.Must(miniredis.Run())
	broker, address := start(db.Addr())
	visit(address, connect+subscribe+disconnect)
	demo.Check(broker.Publish("t", []byte("hello"), false, 1))
	demo.Check(broker.Close())

	_, address = start(db.Addr())
	for range 3 {
		fmt.Printf("after CONNACK the subscriber reads %q\n", visit(address, connect+disconnect)[4:])
	}
}

func start(redisAddress string) (*mqtt.Server, string) {
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	broker := mqtt.New(&mqtt.Options{InlineClient: true, Logger: log})
	tcp := listeners.NewTCP(listeners.Config{ID: "tcp", Address: "127.0.0.1:0"})
	demo.Check(broker.AddHook(new(auth.AllowHook), nil))
	demo.Check(broker.AddHook(new(redis.Hook), &redis.Options{Address: redisAddress}))
	demo.Check(broker.AddListener(tcp))
	demo.Check(broker.Serve())
	return broker, tcp.Address()
}

// visit sends raw MQTT packets to the broker, and returns its responses. It does not acknowledge any message.
func visit(address, packets string) []byte {
	conn := demo.Must(net.Dial("tcp", address))
	defer conn.Close()
	demo.Check(conn.SetDeadline(time.Now().Add(30 * time.Second)))
	demo.Must(io.WriteString(conn, packets))
	response, _ := io.ReadAll(conn) // the broker may reset the connection
	return response
}
