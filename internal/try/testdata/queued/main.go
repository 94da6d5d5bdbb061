// Command queued takes orders through Kafka. POST /orders produces one, a consumer appends it to a file,
// and GET /orders lists the file. The argument selects the consumer's behavior:
//
//	early   commits the offset, then appends: a crash between the two loses the order
//	twice   appends, then commits: a crash between the two repeats the order
//	once    as twice, but skips an order whose id is in the file
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/segmentio/kafka-go"
)

const broker, topic = "localhost:9092", "orders"

var (
	writer = &kafka.Writer{
		Addr: kafka.TCP(broker), Topic: topic, RequiredAcks: kafka.RequireAll, AllowAutoTopicCreation: true,
		BatchTimeout: time.Millisecond, ReadTimeout: time.Second, WriteTimeout: time.Second,
		Transport: &kafka.Transport{DialTimeout: time.Second, MetadataTTL: time.Second},
	}

	mutex sync.Mutex
	file  *os.File
	lines []string // of the file: an id, a space, and the text
)

func main() {
	if len(os.Args) != 2 || !slices.Contains([]string{"early", "twice", "once"}, os.Args[1]) {
		fmt.Fprintln(os.Stderr, "usage: queued early|twice|once")
		os.Exit(2)
	}
	open()
	go consume(os.Args[1])
	http.HandleFunc("POST /orders", post)
	http.HandleFunc("GET /orders", list)
	must(http.ListenAndServe(":8080", nil))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// open reads the file, and cuts off a line that a crash has torn.
func open() {
	var err error
	file, err = os.OpenFile("orders", os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	must(err)
	data, err := io.ReadAll(file)
	must(err)
	whole := string(data[:strings.LastIndexByte(string(data), '\n')+1])
	lines = slices.Collect(strings.Lines(whole))
	must(file.Truncate(int64(len(whole))))
	must(file.Sync())
}

func post(w http.ResponseWriter, r *http.Request) {
	text, err := io.ReadAll(r.Body)
	if err == nil {
		err = writer.WriteMessages(r.Context(), kafka.Message{Key: []byte(rand.Text()), Value: text})
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.WriteHeader(http.StatusAccepted)
}

func list(w http.ResponseWriter, _ *http.Request) {
	mutex.Lock()
	defer mutex.Unlock()
	for _, line := range lines {
		_, text, _ := strings.Cut(line, " ")
		io.WriteString(w, text)
	}
}

func consume(variant string) {
	ctx := context.Background()
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers: []string{broker}, Topic: topic, GroupID: "shop", Dialer: &kafka.Dialer{Timeout: time.Second}, MaxWait: 250 * time.Millisecond,
		HeartbeatInterval: 250 * time.Millisecond, SessionTimeout: time.Second, RebalanceTimeout: time.Second, JoinGroupBackoff: 100 * time.Millisecond,
	})
	for {
		m, err := reader.FetchMessage(ctx)
		switch {
		case err != nil:
			time.Sleep(100 * time.Millisecond)
		case variant == "early":
			reader.CommitMessages(ctx, m)
			add(m, true)
		default:
			add(m, variant == "once")
			reader.CommitMessages(ctx, m) // if it fails, the order comes again
		}
	}
}

func add(m kafka.Message, once bool) {
	mutex.Lock()
	defer mutex.Unlock()
	line := fmt.Sprintf("%s %s\n", m.Key, strings.Join(strings.Fields(string(m.Value)), " "))
	if once && slices.Contains(lines, line) {
		return
	}
	_, err := file.WriteString(line)
	must(err)
	must(file.Sync())
	lines = append(lines, line)
}
