package format

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
)

// waiting simulates a pipe whose writer has not written more yet.
type waiting struct{ asked bool }

func (w *waiting) Read([]byte) (int, error) {
	w.asked = true
	return 0, io.EOF
}

// TestNoWaiting checks that Next returns an operation without reading past its record.
func TestNoWaiting(t *testing.T) {
	for _, content := range []string{
		"a write x 1\n",
		"a write x 1\r",
		"a begin\na write x 1\na commit\n",
		inUTF16("\ufeffa write x 1\n", false),
		`{"session":"a","op":"write","key":"x","value":1}` + "\n",
		"{:type :invoke, :f :write, :value 1, :process 0}\n{:type :ok, :f :write, :value 1, :process 0}",
		`[{"type":"ok","f":"write","value":1,"process":0},` + "\n",
		"0\t:ok\t:write\t1\n",
		"w(1,1,0,0)\nw(1,2,1,1)\n",
	} {
		pipe := &waiting{}
		r, err := NewReader(io.MultiReader(strings.NewReader(content), pipe), Auto)
		if err != nil {
			t.Fatal(err)
		}
		if op, err := r.Next(); err != nil || op.Version != "1" || pipe.asked || r.Buffered() != 0 {
			t.Errorf("%q: %+v, %v; asked for more: %t", content, op, err, pipe.asked)
		}
	}
}

// TestBoundedMemory reads long streams.
func TestBoundedMemory(t *testing.T) {
	for _, text := range []string{
		"a begin\na write x 1\na commit\n",
		`{"session":"a","op":"write","key":"x","value":1}` + "\n",
		"{:type :invoke, :f :read, :process 0}\n{:type :ok, :f :read, :process 0}\n",
		"0\t:ok\t:write\t1\n",
		"w(1,1,0,0)\nw(1,1,1,-1)\nw(1,2,0,1)\n",
	} {
		r, err := NewReader(&endless{text: strings.Repeat(text, 100)}, Auto)
		var heap [2]runtime.MemStats
		for i := range heap {
			for n := 0; n < 60_000 && err == nil; n++ {
				_, err = r.Next()
			}
			runtime.GC()
			runtime.ReadMemStats(&heap[i])
		}
		if growth := int64(heap[1].HeapAlloc - heap[0].HeapAlloc); err != nil || growth > 200<<10 {
			t.Errorf("%q: %v; memory grew by %d bytes", text, err, growth)
		}
		runtime.KeepAlive(r)
	}
}

func TestBound(t *testing.T) {
	content := long(Plume, 20_000)
	for bound, want := range map[int]error{20_000: nil, 19_999: ErrTooMany} {
		r, _ := NewReader(bytes.NewReader(content), Auto)
		r.SetMaxOperations(bound)
		if h, err := r.ReadAll(); !errors.Is(err, want) || cap(h.Operations) > bound+spareOperations {
			t.Errorf("bound %d: %v, room for %d", bound, err, cap(h.Operations))
		}
	}
}

// TestCut cuts a history that holds after each of its bytes. With AllowTruncated the rest has to be read,
// to hold, and to consist of whole transactions of the original.
func TestCut(t *testing.T) {
	h, _, _ := readAll("0 begin\n0 write 1 12\n0 write 2 345\n0 commit\n0 read 3 67\n"+
		"1 write 3 67\n1 begin\n1 read 1 12\n1 write 1 1\n1 commit\n1 write 2 89\n", false)
	for _, f := range written {
		adapted, _ := Adapt(f, h)
		back, content, _ := roundTrip(t, f, adapted)
		whole := brief(back) + ";"
		for n := 1; n < len(content); n++ {
			cut, _, err := readAll(content[:n], true)
			if err != nil {
				if n > len(content)*3/4 {
					t.Errorf("%s: %v\n%s", f, err, content[:n])
				}
				continue
			}
			for node := range strings.SplitSeq(brief(cut), "; ") {
				if !strings.HasSuffix(node, " indeterminate") && !strings.Contains(whole, node+";") {
					t.Errorf("%s: %s is half there in\n%s", f, node, content[:n])
				}
			}
			if v, err := checker.CheckCausal(cut); err != nil || !v.OK() {
				t.Errorf("%s: the cut has made a violation: %v\n%s", f, err, content[:n])
			}
			// Without AllowTruncated, a cut within a line never goes unmentioned.
			_, r, err := readAll(content[:n], false)
			closed := strings.ContainsRune("\n)}]-=", rune(content[n-1])) && f != DBCop
			if err == nil && !closed && !strings.Contains(fmt.Sprint(r.Warnings()), "truncated") {
				t.Errorf("%s: nothing is said about\n%s", f, content[:n])
			}
		}
	}
}

// TestCutStream cuts packed histories, where that can always be known.
func TestCutStream(t *testing.T) {
	content := string(long(Plume, 30_000))
	for name, stream := range map[string]string{"gzip": gzipped(content), "zstd": zstded(content)} {
		for _, n := range []int{len(stream) / 2, len(stream) - 1} {
			_, _, err := readAll(stream[:n], false)
			if !errors.Is(err, ErrTruncated) || !strings.Contains(err.Error(), "the "+name+" stream") {
				t.Errorf("%s: %v", name, err)
			}
			h, r, err := readAll(stream[:n], true)
			if err != nil || len(h.Operations) < 5000 || len(h.Operations)%10 != 0 || len(r.Warnings()) != 1 {
				t.Errorf("%s: %v, %d operations, %q", name, err, len(h.Operations), r.Warnings())
			}
		}
	}
}

// long returns transactions of 10 operations, by 50 sessions on 1,000 keys.
func long(f Format, operations int) []byte {
	random, latest := rand.New(rand.NewPCG(1, 2)), make(map[string]string)
	h := checker.History{Operations: make([]checker.Operation, operations)}
	for i := range h.Operations {
		op := &h.Operations[i]
		op.Session, op.Transaction, op.Outcome = i/10%50, 1+i/10, checker.Acknowledged
		op.Kind, op.Key = checker.Kind(1+random.IntN(2)), strconv.Itoa(random.IntN(1000))
		if op.Kind == checker.Write {
			latest[op.Key] = strconv.Itoa(i + 1)
		}
		op.Version = latest[op.Key]
	}
	var b bytes.Buffer
	h, _ = Adapt(f, h)
	if err := Write(&b, f, h); err != nil {
		panic(err)
	}
	return b.Bytes()
}

// BenchmarkRead reads a million operations.
func BenchmarkRead(b *testing.B) {
	for _, f := range written {
		b.Run(f.String(), func(b *testing.B) {
			content := long(f, 1_000_000)
			for _, whole := range []bool{true, false} {
				b.Run(fmt.Sprint("whole=", whole), func(b *testing.B) {
					b.ReportAllocs()
					for b.Loop() {
						r, err := NewReader(bytes.NewReader(content), Auto)
						if whole {
							_, err = r.ReadAll()
						}
						for err == nil {
							_, err = r.Next()
						}
						if !errors.Is(err, io.EOF) {
							b.Fatal(err)
						}
					}
				})
			}
		})
	}
}
