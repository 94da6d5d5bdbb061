package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"text/tabwriter"
	"time"
)

// The bars of a durable store, besides that of PUT.
const (
	timesEtcd     = 4.0 // PUTs that are answered for each one of etcd
	timesTxn      = 2.0 // conditional PUTs for each transaction of etcd that does the same
	maxSlowerRead = 2.0 // times the 99th percentile of GET beside as many PUTs in memory
)

const (
	durableKeys = 2000 // of the reads beside writes
	syncs       = 200
)

// whatIsDurable measures a durable store.
func whatIsDurable(o options, w io.Writer) error {
	if err := measureSync(o.data, w); err != nil {
		return err
	}
	writes := withStore(o, ceilingNodes, ceilingShards, func(s *store) error { return measureWrites(o, s, w) })
	if writes != nil && !errors.Is(writes, errMissed) {
		return writes
	}
	return cmp.Or(measureReads(o, w), writes)
}

// measureSync tells how long it takes to make 200 bytes more of a file durable.
func measureSync(dir string, w io.Writer) (err error) {
	f, err := os.Create(filepath.Join(dir, "sync"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	var took latencies
	for range syncs {
		if _, err := f.Write(make([]byte, 200)); err != nil {
			return err
		}
		begin := time.Now()
		if err := fdatasync(f); err != nil {
			return err
		}
		took = append(took, time.Since(begin))
	}
	slices.Sort(took)
	fmt.Fprintf(w, "one fdatasync where the data is: median %s, 99 %% %s\n", ms(took.quantile(0.5)), ms(took.quantile(0.99)))
	return nil
}

// contender answers writes, in turns with others.
type contender struct {
	name     string
	load     *load
	requests [][]byte
	bar      float64   // how many times as many answers the store is to give; 0: none
	beside   int       // place of what the store does that it is compared with
	rates    []float64 // answers in a second, by round
}

// Places of contenders; its rivals follow.
const (
	ofCeiling = iota
	ofStore
	ofConditions
)

// measureWrites has the ceiling, the store and its rivals take turns.
func measureWrites(o options, s *store, w io.Writer) (err error) {
	rivals, err := startRivals(o.data, w)
	defer func() { err = cmp.Or(stopRivals(rivals), err) }()
	if err != nil {
		return err
	}
	contenders, err := o.contenders(s, rivals)
	for _, c := range contenders {
		defer c.load.close()
	}
	if err != nil {
		return err
	}
	for round := -1; round < o.rounds; round++ { // one more to warm up
		for _, c := range contenders {
			done := func() {}
			if c == contenders[ofStore] {
				done = s.profile(o, "PUT, durable", round)
			}
			rate, err := c.load.send(c.requests, o.turn)
			done()
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			if round >= 0 {
				c.rates = append(c.rates, rate)
			}
		}
		if _, err := s.settle(); err != nil {
			return err
		}
	}
	return o.reportWrites(contenders, w)
}

// contenders are in their places.
func (o *options) contenders(s *store, rivals []*rival) (all []*contender, err error) {
	add := func(name, address string, bar float64, beside int, requests [][]byte, answer func(*client) error) error {
		l, err := dial(address, o.connections, nil)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		for _, c := range l.clients {
			c.answer = answer
		}
		all = append(all, &contender{name: name, load: l, bar: bar, beside: beside, requests: requests})
		return nil
	}
	loads, err := workloads(s)
	if err != nil {
		return nil, err
	}
	put := loads[slices.IndexFunc(loads, func(l workload) bool { return l.name == "PUT" })]
	ceiling, err := s.startCeiling()
	if err != nil {
		return nil, err
	}
	if err := add("ceiling", ceiling, s.putBar(), ofStore, [][]byte{rawRequest("GET", keysPath+"key", "", "")}, nil); err != nil {
		return all, err
	}
	if err := add(fmt.Sprintf("PUT, %d processes", ceilingNodes), s.addresses[0], 0, ofStore, put.requests, nil); err != nil {
		return all, err
	}
	var conditions [][]byte
	for _, request := range put.requests {
		conditions = append(conditions, bytes.Replace(request, []byte("\r\n"), []byte("\r\nIf-Match: *\r\n"), 1))
	}
	if err := add("PUT, If-Match", s.addresses[0], 0, ofStore, conditions, nil); err != nil {
		return all, err
	}
	for _, r := range rivals {
		if err := add(r.name, r.address, r.bar, ofStore, r.requests, r.answer); err != nil {
			return all, err
		}
		if len(r.transactions) == 0 {
			continue
		}
		if err := add(r.name+", compare and put", r.address, timesTxn, ofConditions, r.transactions, r.answer); err != nil {
			return all, err
		}
	}
	return all, nil
}

func (o *options) reportWrites(contenders []*contender, w io.Writer) error {
	fmt.Fprintf(w, "%d connections to one process; %d rounds of %v, medians\n\n", o.connections, o.rounds, o.turn)
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "durable writes\tper second\tthe store gives\tso many times that\tbar\t")
	missed := false
	for _, c := range contenders {
		store := contenders[c.beside]
		times := medianRatio(store.rates, c.rates)
		missed = missed || times < c.bar
		fmt.Fprintf(table, "%s\t%.0f\t%s\t%s\n", c.name, median(c.rates), store.name, besideBar(times, c.bar))
	}
	return cmp.Or(table.Flush(), missedIf(missed))
}
