// Package drive writes numbers to a server that loses power, and then checks that the acknowledged ones exist.
package drive

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"
)

const (
	// Writers is the number of concurrent writers. Number n is written by writer n % Writers.
	Writers = 3

	calm = 6 * time.Second  // the last loss of power is over
	end  = 10 * time.Second // writers stop
)

// Client is the client of one server. Prepare and Read are repeated until they succeed.
type Client struct {
	Prepare func(ctx context.Context) error
	Write   func(ctx context.Context, n int) error
	// Read returns the numbers that the server has. It checks any other conditions with Expect.
	Read func(ctx context.Context) ([]int, error)
}

// Expect ends the program with a failure unless a condition holds.
func Expect(holds bool, format string, args ...any) {
	if !holds {
		fmt.Printf("wrong: "+format+"\n", args...)
		os.Exit(1)
	}
}

func try(f func(ctx context.Context) error) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	err := f(ctx)
	if err != nil {
		fmt.Println(err)
	}
	time.Sleep(20 * time.Millisecond)
	return err == nil
}

// Run prints "kept N" if the server has each of the N acknowledged numbers, and no number twice.
func Run(c Client) {
	start := time.Now()
	for !try(c.Prepare) {
	}
	var (
		group        sync.WaitGroup
		acknowledged [Writers][]int
	)
	for writer := range Writers {
		group.Go(func() {
			for n, recovered := writer, false; time.Since(start) < end || !recovered; n += Writers {
				if try(func(ctx context.Context) error { return c.Write(ctx, n) }) {
					acknowledged[writer], recovered = append(acknowledged[writer], n), time.Since(start) > calm
				}
			}
		})
	}
	group.Wait()
	var found []int
	for !try(func(ctx context.Context) (err error) { found, err = c.Read(ctx); return err }) {
	}
	count := map[int]int{}
	for _, n := range found {
		count[n]++
		Expect(count[n] == 1, "%d is there twice", n)
	}
	all := slices.Concat(acknowledged[:]...)
	for _, n := range all {
		Expect(count[n] == 1, "%d was acknowledged, and is lost", n)
	}
	fmt.Println("kept", len(all))
}
