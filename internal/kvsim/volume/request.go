package volume

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// kind is the kind of an operation, as written in a capsule.
type kind string

// The kinds of operations. The requests of fill and mix are spread evenly over the operation's timeout.
const (
	fill    kind = "fill"    // writes count keys once each, beginning with first
	mix     kind = "mix"     // sends count writes of all kinds per second, and half as many reads
	reshard kind = "reshard" // requests count shards
	restore kind = "restore" // gives the node a backup of the first count keys before it starts
)

// request describes an operation, which may stand for thousands of requests. It implements lab.Request.
type request struct {
	kind         kind
	count, first int
	lifetime     int  // fill: the keys expire during this second after the operation ends; zero means never
	snapshot     bool // restore: the backup is of a whole cluster
}

// Text implements lab.Request.
func (r request) Text() (text, flags string) {
	var options []string
	if r.first != 0 {
		options = append(options, fmt.Sprint("first=", r.first))
	}
	if r.lifetime != 0 {
		options = append(options, fmt.Sprint("lifetime=", r.lifetime))
	}
	if r.snapshot {
		options = append(options, "snapshot")
	}
	return fmt.Sprint(r.kind, " ", r.count), strings.Join(options, " ")
}

// parseRequest parses the output of request.Text, split into words.
func parseRequest(words, flags []string) (r request, err error) {
	if len(words) != 2 {
		return r, errors.New("an operation needs a kind and a number; for example: fill 1000")
	}
	if r.kind = kind(words[0]); r.kind != fill && r.kind != mix && r.kind != reshard && r.kind != restore {
		return r, fmt.Errorf("unknown operation %q (known: fill, mix, reshard, restore)", r.kind)
	}
	if r.count, err = parseCount(words[0], words[1]); err != nil {
		return r, err
	}
	for _, flag := range flags {
		switch name, value, _ := strings.Cut(flag, "="); {
		case name == "first" && r.kind == fill:
			r.first, err = parseCount(name, value)
		case name == "lifetime" && r.kind == fill:
			r.lifetime, err = parseCount(name, value)
		case flag == "snapshot" && r.kind == restore:
			r.snapshot = true
		default:
			err = fmt.Errorf("unknown option %q for %s (known: first=N and lifetime=N for fill, snapshot for restore)", flag, r.kind)
		}
		if err != nil {
			break
		}
	}
	return r, err
}

func parseCount(name, text string) (int, error) {
	const most = 100_000
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > most {
		return 0, fmt.Errorf("%s needs a whole number from 1 to %d, got %q", name, most, text)
	}
	return n, nil
}
