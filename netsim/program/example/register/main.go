// Command register is an ordinary HTTP service that stores one value in a file. It does not depend on the simulator,
// but its test runs it there.
//
//	curl -X PUT -d hello http://127.0.0.1:8080/value
//	curl http://127.0.0.1:8080/value
package main

import (
	"flag"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"
)

func main() {
	file := flag.String("file", "register.log", "where values are kept, one a line")
	lazy := flag.Bool("lazy", false, "answer at once, and sync ten times a second")
	flag.Parse()
	r, err := open(*file, *lazy)
	if err == nil {
		http.HandleFunc("GET /value", r.get)
		http.HandleFunc("PUT /value", r.put)
		err = http.ListenAndServe(":8080", nil)
	}
	slog.Error("register ends", "cause", err)
	os.Exit(1)
}

// register holds the service's single value, and the file that persists it.
type register struct {
	mutex sync.Mutex
	file  *os.File
	value string
	lazy  bool
}

// open recovers the value from the last complete line of the file. A partial line was never acknowledged.
func open(name string, lazy bool) (*register, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(f)
	if err != nil {
		return nil, err
	}
	whole := strings.LastIndexByte(string(text), '\n') + 1
	if err := f.Truncate(int64(whole)); err != nil {
		return nil, err
	}
	if _, err := f.Seek(int64(whole), io.SeekStart); err != nil {
		return nil, err
	}
	r := &register{file: f, lazy: lazy}
	lines := strings.Split(string(text[:whole]), "\n")
	if len(lines) > 1 {
		r.value = lines[len(lines)-2]
	}
	if lazy {
		go r.syncOftenEnough()
	}
	return r, nil
}

func (r *register) get(w http.ResponseWriter, _ *http.Request) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	_, _ = io.WriteString(w, r.value)
}

func (r *register) put(w http.ResponseWriter, request *http.Request) {
	value, err := io.ReadAll(request.Body)
	if err != nil || strings.Contains(string(value), "\n") {
		http.Error(w, "a value is one line", http.StatusBadRequest)
		return
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if err := r.keep(string(value)); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	r.value = string(value)
}

// keep writes a value to the file. Readers must not see the new value until keep has returned.
func (r *register) keep(value string) error {
	if _, err := r.file.WriteString(value + "\n"); err != nil {
		return err
	}
	if r.lazy {
		return nil
	}
	return r.file.Sync()
}

func (r *register) syncOftenEnough() {
	for range time.Tick(100 * time.Millisecond) {
		if err := r.file.Sync(); err != nil {
			slog.Error("not synced", "cause", err)
		}
	}
}
