//go:build ignore

// nsq_to_file exits on a full disk, and is started again when there is space.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/nsqio/nsq/nsqd"
)

func main() {
	dir, _ := os.MkdirTemp("", "nsq")
	defer os.RemoveAll(dir)
	opts := nsqd.NewOptions()
	opts.DataPath, opts.TCPAddress, opts.HTTPAddress = dir, "127.0.0.1:0", "127.0.0.1:0"
	opts.MsgTimeout = 10 * time.Second // instead of 60
	server, _ := nsqd.New(opts)
	go server.Main()
	topic := server.GetTopic("t")
	for id := 1; id <= 3; id++ {
		body := fmt.Sprintf(`{"id":%d,"text":"%0181d"}`, id, 0) // 200 bytes with the newline
		topic.PutMessage(nsqd.NewMessage(topic.GenerateID(), []byte(body)))
	}
	command := fmt.Sprint("exec ./nsq_to_file --topic=t --max-in-flight=1 --filename-format=t.log",
		" --output-dir=", dir, " --nsqd-tcp-address=", server.RealTCPAddr())

	fmt.Println("with room for 512 bytes:", exec.Command("sh", "-c", "ulimit -f 1; "+command).Run())

	again := exec.Command("sh", "-c", command)
	again.Start()
	var file []byte
	for !strings.HasSuffix(string(file), "\"}\n") { // until nsqd has sent message 3 again
		time.Sleep(100 * time.Millisecond)
		file, _ = os.ReadFile(dir + "/t.log")
	}
	again.Process.Signal(syscall.SIGTERM)
	again.Wait()
	for _, line := range strings.Fields(string(file)) {
		fmt.Printf("%.8s... %d bytes, valid JSON: %v\n", line, len(line), json.Valid([]byte(line)))
	}
	channel := server.GetStats("t", "", false).Topics[0].Channels[0]
	fmt.Println("left in nsqd:", int(channel.Depth)+channel.InFlightCount)
}
