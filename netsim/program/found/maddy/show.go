//go:build ignore

// A message that an old connection submits after a reload is accepted, and stays in the queue.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/emersion/go-message/textproto"
	"github.com/emersion/go-smtp"
	"github.com/foxcpp/maddy/framework/buffer"
	"github.com/foxcpp/maddy/framework/config"
	"github.com/foxcpp/maddy/framework/container"
	"github.com/foxcpp/maddy/framework/module"
	"github.com/foxcpp/maddy/internal/target/queue"
)

func main() {
	dir := must(os.MkdirTemp("", "queue"))
	defer os.RemoveAll(dir)
	ctx := context.Background()

	old := start(dir)
	delivery := must(old.StartDelivery(ctx, &module.MsgMetadata{ID: "id"}, "a@example.org"))
	fmt.Println("RCPT:", delivery.AddRcpt(ctx, "b@example.org", smtp.RcptOptions{}))

	fmt.Println("reload:", old.EarlyStop()) // as in moduleReload
	start(dir)

	body := buffer.MemoryBuffer{Slice: []byte("Hello\r\n")}
	fmt.Println("DATA:", delivery.Body(ctx, textproto.Header{}, body), delivery.Commit(ctx))
	for i := 0; i < 150 && len(must(os.ReadDir(dir))) > 0; i++ {
		time.Sleep(100 * time.Millisecond)
	}
	fmt.Println("left in the queue:", must(os.ReadDir(dir)))
}

// start starts a queue whose target accepts everything.
func start(dir string) *queue.Queue {
	container.Global = container.New()
	q := must(queue.New(container.Global, "target.queue", "remote_queue")).(*queue.Queue)
	block := config.Node{Children: []config.Node{{Name: "target", Args: []string{"dummy"}}}}
	must(0, q.Configure([]string{dir}, config.NewMap(map[string]any{"hostname": "localhost"}, block)))
	return must(q, q.Start())
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
