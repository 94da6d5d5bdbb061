package patterns

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// The tests of racy_shared_test.go, with the races fixed, and ordering through files, pipes and the network.

func TestRightStructCopy(t *testing.T) {
	live := settings{host: "localhost", retries: 1}
	mine := live
	done := make(chan struct{})
	go func() {
		defer close(done)
		live.retries = 5
	}()
	if mine.retries != 1 {
		t.Error(mine)
	}
	<-done
}

func TestRightStructFields(t *testing.T) {
	var s struct {
		a, b  bool
		c     int16
		hosts [2]string
	}
	var wg sync.WaitGroup
	wg.Go(func() { s.a = true })
	wg.Go(func() { s.b = true })
	wg.Go(func() { s.c = 3 })
	wg.Go(func() { s.hosts[0] = "a" })
	wg.Go(func() { s.hosts[1] = "b" })
	wg.Wait()
	if !s.a || !s.b || s.c != 3 || s.hosts[1] != "b" {
		t.Error(s)
	}
}

func TestRightInterfaceSwap(t *testing.T) {
	var n atomic.Pointer[namer]
	first, second := namer(german{}), namer(&french{})
	n.Store(&first)
	done := make(chan struct{})
	go func() {
		defer close(done)
		n.Store(&second)
	}()
	if (*n.Load()).name() == "" {
		t.Error("no name")
	}
	<-done
}

func TestRightGlobalHook(t *testing.T) {
	old := now
	now = func() time.Time { return time.Unix(7, 0) }
	defer func() { now = old }()
	done := make(chan int64)
	go func() { done <- now().Unix() }()
	if s := <-done; s != 7 {
		t.Error(s)
	}
}

func TestRightBuilderHandedOver(t *testing.T) {
	next := make(chan *strings.Builder)
	done := make(chan string)
	go func() {
		b := <-next
		b.WriteString(" world")
		done <- b.String()
	}()
	var b strings.Builder
	b.WriteString("hello")
	next <- &b
	if s := <-done; s != "hello world" || b.Len() != len(s) {
		t.Error(s)
	}
}

func TestRightTableParallel(t *testing.T) {
	limit := 0
	tests := []struct{ in, want int }{{1, 2}, {2, 4}, {3, 6}}
	for i, tc := range tests {
		limit = i // the parallel tests begin when this function has returned
		t.Run(fmt.Sprint(tc.in), func(t *testing.T) {
			t.Parallel()
			calc := &calculator{}
			if calc.double(tc.in) != tc.want || limit != 2 {
				t.Error(calc.last, limit)
			}
			tests[i].want = 0
		})
	}
}

func TestRightParallelThenRead(t *testing.T) {
	sums := make([]int, 3)
	t.Run("group", func(t *testing.T) {
		for i := range sums {
			t.Run("", func(t *testing.T) {
				t.Parallel()
				t.Cleanup(func() { sums[i]++ })
				sums[i] = i
			})
		}
	})
	if sums[0]+sums[1]+sums[2] != 6 {
		t.Error(sums)
	}
}

func get(t *testing.T, url string) string {
	resp, err := http.Get(url)
	if err != nil {
		t.Error(err)
		return ""
	}
	defer resp.Body.Close()
	b, _ := io.ReadAll(resp.Body)
	return string(b)
}

func TestRightHandlerOrdered(t *testing.T) {
	greeting, served := "hello", 0
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		served++
		io.WriteString(w, greeting)
	}))
	defer srv.Close()
	if s := get(t, srv.URL); s != "hello" || served != 1 {
		t.Error(s, served)
	}
	greeting = "good day"
	served = 10
	if s := get(t, srv.URL); s != "good day" || served != 11 {
		t.Error(s, served)
	}
}

func TestRightHandlerNewConnections(t *testing.T) {
	var seen []string
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen = append(seen, r.URL.Path)
	}))
	defer srv.Close()
	srv.Config.SetKeepAlivesEnabled(false)
	for i := range 3 {
		get(t, fmt.Sprintf("%s/%d", srv.URL, i))
	}
	if len(seen) != 3 {
		t.Error(seen)
	}
}

func TestRightHandlerRecorder(t *testing.T) {
	rec := httptest.NewRecorder()
	done := make(chan struct{})
	go func() {
		defer close(done)
		http.NotFound(rec, httptest.NewRequest("GET", "/", nil))
	}()
	<-done
	if rec.Code != 404 {
		t.Error(rec.Code)
	}
}

func TestRightTCPOnly(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	balance := 1
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			balance *= 3
			io.WriteString(conn, "ok\n")
		}
	}()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	answers := bufio.NewReader(conn)
	for range 3 {
		balance++
		io.WriteString(conn, "triple\n")
		answers.ReadString('\n')
	}
	if balance != 66 {
		t.Error(balance)
	}
}

func TestRightNetPipe(t *testing.T) {
	a, b := net.Pipe()
	note := ""
	go func() {
		note = "written"
		a.Write([]byte("x"))
		a.Close()
	}()
	if _, err := b.Read(make([]byte, 1)); err != nil || note != "written" {
		t.Error(err, note)
	}
}

func TestRightIOPipe(t *testing.T) {
	r, w := io.Pipe()
	total := 0
	go func() {
		for i := range 3 {
			total += i
			fmt.Fprintln(w, i)
		}
		total += 10
		w.Close()
	}()
	if _, err := io.Copy(io.Discard, r); err != nil || total != 13 {
		t.Error(err, total)
	}
}

func TestRightFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "state")
	written := make(chan struct{})
	var size int
	go func() {
		defer close(written)
		size = 5
		if err := os.WriteFile(name, []byte("12345"), 0o600); err != nil {
			t.Error(err)
		}
	}()
	<-written
	if b, err := os.ReadFile(name); err != nil || len(b) != size {
		t.Error(err, len(b))
	}
}

func TestRightFileShared(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var wg sync.WaitGroup
	for i := range 4 {
		wg.Go(func() { f.WriteAt([]byte{'a' + byte(i)}, int64(i)) })
	}
	wg.Wait()
	b := make([]byte, 4)
	if _, err := f.ReadAt(b, 0); err != nil || string(b) != "abcd" {
		t.Error(err, string(b))
	}
}

func TestRightHandlerCounts(t *testing.T) {
	var mu sync.Mutex
	served := map[string]int{}
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		served[r.URL.Path]++
	}))
	defer srv.Close()
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() { get(t, srv.URL+"/a") })
	}
	wg.Wait()
	if served["/a"] != 3 {
		t.Error(served)
	}
}
