package late

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

var ready bool

func TestMain(m *testing.M) {
	ready = prepared()
	os.Exit(m.Run())
}

func TestSleeps(t *testing.T) {
	var c Counter
	c.Add()
	time.Sleep(5 * time.Millisecond)
	if n := c.Sum(); n != 1 {
		t.Log("it was in a hurry")
		t.Errorf("%d counted, want 1", n)
	}
}

func TestOrder(t *testing.T) {
	first := make(chan string, 2)
	for _, name := range []string{"a", "b"} {
		go func() { first <- name }()
	}
	t.Run("of two", func(t *testing.T) {
		if name := <-first; name != "b" {
			t.Fatal("the other one was first")
		}
	})
}

func TestHangs(t *testing.T) {
	done, again := make(chan bool), make(chan bool)
	go func() {
		select {
		case done <- true:
		case <-time.After(20 * time.Millisecond): // the receiver has given up
		}
	}()
	go func() { again <- <-done }()
	<-again
}

func TestYear(t *testing.T) {
	if now := time.Now(); now.AddDate(1, 0, 0).Month() != now.Month() {
		t.Error("a year later it is another month")
	}
}

func TestCommand(t *testing.T) {
	if out, err := exec.Command("true").CombinedOutput(); err != nil {
		t.Fatal(err, out)
	}
}

func TestBroken(t *testing.T) {
	var none []int
	if none[len(os.Args)-len(os.Args)] == 0 {
		t.Error("never")
	}
}

func TestHolds(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, ready) }))
	defer server.Close()
	var all sync.WaitGroup
	for range 3 {
		all.Go(func() {
			answer, err := http.Get(server.URL)
			if err != nil {
				t.Error(err)
				return
			}
			answer.Body.Close()
		})
	}
	all.Wait()
}

func TestBubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Counter
		begin := time.Now()
		go func() {
			c.mutex.Lock()
			defer c.mutex.Unlock()
			c.n++
		}()
		time.Sleep(time.Hour)
		if n := c.Sum(); n != 1 || time.Since(begin) != time.Hour {
			t.Error(n, time.Since(begin))
		}
	})
}

func TestFiles(t *testing.T) {
	t.Parallel()
	names, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(names) != 2 {
		t.Fatal(names, err)
	}
	if err := os.WriteFile(names[0], []byte("changed"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, here, _, _ := runtime.Caller(0)
	for name, want := range map[string]string{names[0]: "changed", filepath.Join(filepath.Dir(here), "testdata", "two.txt"): "two\n", "../../suite.go": ""} {
		if text, err := os.ReadFile(name); err != nil || want != "" && string(text) != want {
			t.Errorf("%s: %q, %v", name, text, err)
		}
	}
}

func ExampleCounter() {
	var c Counter
	fmt.Println(c.Sum())
	// Output: 0
}

func TestMany(t *testing.T) {
	numbers, begin := make(chan int), time.Now()
	go func() {
		defer close(numbers)
		for i := range 400_000 {
			numbers <- i
		}
	}()
	for range numbers {
	}
	if took := time.Since(begin); took > 5*time.Second {
		t.Error(took)
	}
}

var left bool

func TestAlone(t *testing.T) {
	if left {
		t.Error("somebody was here")
	}
}

func TestLeaves(*testing.T) { left = true }

func TestNeeds(t *testing.T) {
	if !left {
		t.Error("nobody was here")
	}
}

var shared string

func TestÄhnlich(t *testing.T) {
	t.Parallel()
	shared = "one"
	time.Sleep(time.Millisecond)
	if shared != "one" {
		t.Error("it is", shared)
	}
}

func TestOther(t *testing.T) {
	t.Parallel()
	shared = "two"
	time.Sleep(time.Millisecond)
}

func TestSpeaksLate(t *testing.T) {
	go func() {
		time.Sleep(10 * time.Millisecond)
		t.Log("now")
	}()
}

// prepared blocks many times, like setup code that waits for a server.
func prepared() bool {
	for range 300 {
		time.Sleep(time.Microsecond)
	}
	return true
}
