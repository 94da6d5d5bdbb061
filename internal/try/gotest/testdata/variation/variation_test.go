// Package variation has one test for each source of variation, and some that have none.
package variation

import (
	crand "crypto/rand"
	"fmt"
	"hash/maphash"
	"math/rand"
	rand2 "math/rand/v2"
	"os"
	"reflect"
	"runtime"
	"sync"
	"testing"
	"time"
)

func TestSameTable(t *testing.T) {
	for i := range 3 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Helper()
			t.Log(map[int]string{i: "a"}[i])
		})
	}
}

func TestSameFile(*testing.T)      { _, _ = os.ReadFile("variation_test.go") }
func TestSameGenerator(*testing.T) { rand.New(rand.NewSource(1)).Int() }

func TestZone(*testing.T)       { _ = time.Unix(0, 0).String() }
func TestProcessors(*testing.T) { runtime.NumCPU() }

func TestVariesClock(*testing.T)     { time.Now() }
func TestVariesRand(*testing.T)      { rand.Int() }
func TestVariesRand2(*testing.T)     { rand2.Int() }
func TestVariesCrypto(*testing.T)    { crand.Text() }
func TestVariesHash(*testing.T)      { maphash.MakeSeed() }
func TestVariesReflect(*testing.T)   { reflect.ValueOf(map[int]int{1: 1, 2: 2}).MapKeys() }
func TestVariesSyncMap(*testing.T)   { new(sync.Map).Range(func(_, _ any) bool { return true }) }
func TestVariesTempDir(t *testing.T) { t.TempDir() }
func TestVariesListing(*testing.T)   { _, _ = os.ReadDir(".") }
func TestVariesGoroutine(*testing.T) { go runtime.Gosched() }

func TestVariesMap(*testing.T) {
	for range map[int]int{1: 1, 2: 2} {
	}
}

func Example() {
	fmt.Println("captured in a file")
	// Output: captured in a file
}

func TestVariesSelect(*testing.T) {
	c := make(chan int, 1)
	select {
	case c <- 1:
	case c <- 2:
	}
}
