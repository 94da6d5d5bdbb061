// Code generated in this form, and not by a program: DO NOT EDIT.

// Generated code gets no interruption points, so these jumps compile as they would in another module.

package main

import (
	"hash/crc32"
	"reflect"
	"runtime"
)

// shapes tests how package rewrite translates jumps, frames and copies.
func shapes() {
	say("jumps into loops", tangled(0), tangled(1), tangled(2), tangled(3))
	say("resumed in loops", nested(5))
	say("panics", faulted(nil, 0), faulted(&chain{}, 1), faulted(&chain{}, 2), faulted(&chain{next: &chain{}}, 3))
	say("moved stack", deep(3000))
	say("large frame", large(7), reflect.ValueOf(large).Call([]reflect.Value{reflect.ValueOf(9)})[0])
	say("copies", moved[[1]byte](), moved[[3]byte](), moved[[7]byte](), moved[[15]byte](), moved[[17]byte](), moved[[40]byte](),
		moved[[127]byte](), moved[[128]byte](), moved[[129]byte](), moved[[255]byte](), moved[[257]byte](), moved[[1500]byte]())
	say("zeros", cleared())
}

// tangled has a loop with three entries, and a goroutine resumes in each.
func tangled(entry int) (sum int) {
	n := 0
	switch entry {
	case 1:
		goto second
	case 2:
		goto third
	}
first:
	sum, n = sum*3+1, n+1
	runtime.Gosched()
	if sum%5 == entry {
		goto third
	}
second:
	for i := range n {
		if sum = sum*7%1009 + i; sum%11 == 0 && n < 40 {
			goto first
		}
	}
third:
	runtime.Gosched()
	if sum, n = sum%997+n, n+1; n < 40 {
		if sum%2 == 0 {
			goto second
		}
		goto first
	}
	return sum
}

func nested(n int) (sum int) {
outer:
	for a := range n {
		for b := range n {
			for c := range n {
				switch sum = sum*31%100003 + a + 2*b + 3*c; sum % 13 {
				case 0:
					continue outer
				case 1, 2, 3:
					runtime.Gosched()
				}
			}
			runtime.Gosched()
		}
	}
	return sum
}

type chain struct {
	value int
	next  *chain
}

// faulted dereferences a nil pointer, recovers, and returns the line of the fault relative to its own.
func faulted(p *chain, way int) (line int) {
	_, _, begin, _ := runtime.Caller(0)
	for range 2 {
		defer func() {
			if runtime.Gosched(); recover() == nil {
				return
			}
			for skip := 1; skip < 6 && line <= 0; skip++ {
				if _, _, at, _ := runtime.Caller(skip); at > begin && at < begin+30 {
					line = at - begin
				}
			}
		}()
	}
	p.value++
	if way == 1 {
		p.next.value++
	}
	p.next.value += way
	p.next.next.value++
	return -1
}

// deep makes its stack grow and then shrink, while frames point into it.
func deep(n int) int {
	var here [5]int
	if at := &here[n%5]; n > 0 {
		*at = n
		*at += deep(n-1) % 1000
		if n%1000 == 0 {
			runtime.GC()
		}
	}
	return here[0] + here[1] + here[2] + here[3] + here[4]
}

//go:noinline
func large(n int) (sum int) {
	var numbers [10000]int
	for i := range numbers {
		numbers[i*n%len(numbers)] += i
	}
	runtime.Gosched()
	for i := 0; i < len(numbers); i += n {
		sum += numbers[i]
	}
	return sum
}

func filled(n int) []byte {
	memory := make([]byte, n)
	for i := range memory {
		memory[i] = byte(1 + i%251)
	}
	return memory
}

// moved copies and clears values of one size, between bytes that must stay.
func moved[T any]() uint32 {
	var zero T
	size := int(reflect.TypeFor[T]().Size())
	memory := filled(6 * size)
	at := func(i int) *T { return (*T)(reflect.ValueOf(&memory[i]).UnsafePointer()) }
	assign(at(1), at(2*size))
	assign(at(2*size+1), at(2*size)) // they overlap
	assign(at(3*size), at(3*size+1))
	*at(5*size - 1) = zero
	return crc32.ChecksumIEEE(memory)
}

//go:noinline
func assign[T any](to, from *T) {
	value := *from
	*to = value
}

func cleared() (sum uint32) {
	for n := range 1100 {
		memory := filled(n + 6)
		clear(memory[3:][:n])
		sum = crc32.Update(sum, crc32.IEEETable, memory)
	}
	return sum
}
