// Package bounds has bounds in each form, and numbers that are none.
package bounds

import (
	"strconv"
	"time"
)

const (
	maxKept = 4 << 10
	keptFor = time.Minute
)

type kind uint8

const kindLast kind = 9

func bounded(queue []int, take func(int)) []int {
	const most = 8
	if len(queue) >= 4096 {
		return queue[:100]
	}
	for range 50 {
		take(30)
	}
	left := 20
	return queue[:min(left, 10, most, maxKept)]
}

type ring [512]int

func unbounded(n int, id [16]byte) string {
	_ = make([]int, 0, min(n, 32))
	return strconv.FormatInt(int64(n/8+int(id[7])), 10)
}

func setDefaults(limit *int) { *limit = 1024 }
