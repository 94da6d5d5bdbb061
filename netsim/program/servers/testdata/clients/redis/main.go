// Command redis writes with MULTI, with a script and through a blocking command, and keeps a key of each type.
package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"clients/drive"
)

var (
	client = redis.NewClient(&redis.Options{
		Addr: "redis1:6379", Username: "any", Password: "thing", DB: 2,
		MaxRetries: -1, DialTimeout: 300 * time.Millisecond, ReadTimeout: 300 * time.Millisecond,
	})
	// The keys of the script are not among its arguments.
	script   = redis.NewScript(`redis.call("RPUSH", "numbers", ARGV[1]); return redis.call("INCR", "count")`)
	prepared time.Time
)

func main() {
	drive.Run(drive.Client{Prepare: prepare, Write: write, Read: read})
}

func prepare(ctx context.Context) error {
	prepared = time.Now()
	_, err := client.TxPipelined(ctx, func(p redis.Pipeliner) error {
		for _, command := range [][]any{
			{"FLUSHALL"}, {"SET", "bytes", "\x00\xff"}, {"SET", "short", "x", "EX", 7}, {"SET", "long", "x", "EX", 1000},
			{"SET", "deleted", "x"}, {"HSET", "hash", "a", "1", "b", "2"}, {"HEXPIRE", "hash", 7, "FIELDS", 1, "b"},
			{"SADD", "set", "a"}, {"ZADD", "sorted", 1.5, "a"}, {"PFADD", "sketch", "a", "b"},
			{"XADD", "stream", "1-1", "k", "v"}, {"XADD", "stream", "1-2", "k", "w"}, {"XGROUP", "CREATE", "stream", "g", "0"},
			{"XREADGROUP", "GROUP", "g", "c", "STREAMS", "stream", ">"}, {"XACK", "stream", "g", "1-1"},
		} {
			p.Do(ctx, command...)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return client.Del(ctx, "deleted").Err()
}

func write(ctx context.Context, n int) error {
	switch n % drive.Writers {
	case 0:
		return script.Run(ctx, client, nil, n).Err()
	case 1:
		_, err := client.TxPipelined(ctx, func(p redis.Pipeliner) error {
			p.RPush(ctx, "numbers", n)
			return p.Incr(ctx, "count").Err()
		})
		return err
	}
	inbox := fmt.Sprint("inbox", n)
	time.AfterFunc(10*time.Millisecond, func() { client.RPush(ctx, inbox, n) })
	return client.Do(ctx, "BRPOPLPUSH", inbox, "moved", 1).Err()
}

func read(ctx context.Context) (found []int, err error) {
	if err := client.LRange(ctx, "numbers", 0, -1).ScanSlice(&found); err != nil {
		return nil, err
	}
	var moved []int
	if err := client.LRange(ctx, "moved", 0, -1).ScanSlice(&moved); err != nil {
		return nil, err
	}
	for _, c := range []struct {
		want    string
		command []any
	}{
		{strconv.Itoa(len(found)), []any{"GET", "count"}}, {"\x00\xff", []any{"GET", "bytes"}}, {"0", []any{"EXISTS", "short", "deleted"}},
		{"[a]", []any{"HKEYS", "hash"}}, {"[a]", []any{"SMEMBERS", "set"}}, {"1.5", []any{"ZSCORE", "sorted", "a"}},
		{"2", []any{"PFCOUNT", "sketch"}}, {"[[1-1 [k v]] [1-2 [k w]]]", []any{"XRANGE", "stream", "-", "+"}},
		{"[1 1-2 1-2 [[c 1]]]", []any{"XPENDING", "stream", "g"}},
	} {
		got, err := client.Do(ctx, c.command...).Result()
		drive.Expect(fmt.Sprint(got) == c.want, "%v is %v (%v), not %s: it is lost", c.command, got, err, c.want)
	}
	life := client.PTTL(ctx, "long").Val() + time.Since(prepared)
	drive.Expect((life-1000*time.Second).Abs() < time.Second, "a key for 1000 s lives for %v", life)
	return append(found, moved...), nil
}
