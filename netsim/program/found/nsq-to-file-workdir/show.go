//go:build ignore

// nsq_to_file with --work-dir and --skip-empty-files archives a quiet topic.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/nsqio/nsq/nsqd"
)

func main() {
	dir, _ := os.MkdirTemp("", "nsq")
	defer os.RemoveAll(dir)
	opts := nsqd.NewOptions()
	opts.DataPath, opts.TCPAddress, opts.HTTPAddress = dir, "127.0.0.1:0", "127.0.0.1:0"
	server, _ := nsqd.New(opts)
	go server.Main()
	topic := server.GetTopic("t")

	cmd := exec.Command("./nsq_to_file", "--topic=t", "--nsqd-tcp-address="+server.RealTCPAddr().String(),
		"--work-dir="+dir+"/work", "--output-dir="+dir+"/out", "--skip-empty-files",
		"--rotate-interval=1s", "--sync-interval=200ms") // instead of each hour, and 30 s
	cmd.Stderr = os.Stderr
	cmd.Start()
	defer cmd.Process.Kill()
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()

	for n := 1; n <= 3; n++ {
		topic.PutMessage(nsqd.NewMessage(topic.GenerateID(), []byte("hello")))
		for ; ; time.Sleep(100 * time.Millisecond) {
			ended := len(exited) > 0
			if files, _ := os.ReadDir(dir + "/out"); len(files) >= n {
				break
			} else if ended {
				fmt.Println("nsq_to_file has ended:", <-exited)
				return
			}
		}
		fmt.Println("file", n, "is in the output directory")
	}
}
