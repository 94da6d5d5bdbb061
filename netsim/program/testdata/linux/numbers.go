// Code generated in this form, and not by a program: DO NOT EDIT.

// Generated code gets no interruption points, so these loops compile as they would in another module.

package main

import "fmt"

// numbers tests the machine code for arithmetic and comparisons.
func numbers() {
	fmt.Println("int32:", counted([]int32{0, 1, -1, 2, 6, -8, 1 << 30, -1 << 31}))
	fmt.Println("int64:", counted([]int64{0, 1, -1, 2, 6, -8, 1 << 40, -1 << 63}))
	fmt.Println("uint32:", counted([]uint32{0, 1, 2, 6, 1 << 31, 1<<32 - 1}))
	fmt.Println("uint64:", counted([]uint64{0, 1, 2, 6, 1 << 63, 1<<64 - 1}))
}

func counted[T int32 | int64 | uint32 | uint64](all []T) (n [19]int) {
	for _, a := range all {
		for i, more := range []int{
			masked(a, all), less(a, all), notMore(a, all), notLess(a, all), among(a, all), without(a, all), together(a, all), apart(a, all),
			sums(a, all), differences(a, all), products(a, all), shifted(a, all), lower(a, all), higher(a, all), same(a, all), other(a, all),
			skipped(a, all), halved(a, all), early(a, all),
		} {
			n[i] += more * (i + 1 + int(a&7))
		}
	}
	return n
}

//go:noinline
func masked[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a&b > 0 {
			n++
		}
	}
	return n
}

//go:noinline
func less[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a&b < 0 {
			n++
		}
	}
	return n
}

//go:noinline
func notMore[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a&b <= 0 {
			n++
		}
	}
	return n
}

//go:noinline
func notLess[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a&b >= 0 {
			n++
		}
	}
	return n
}

//go:noinline
func among[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if 0 < a|b {
			n++
		}
	}
	return n
}

//go:noinline
func without[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a&^b > 0 {
			n++
		}
	}
	return n
}

//go:noinline
func together[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if (a|b)&6 > 1 {
			n++
		}
	}
	return n
}

//go:noinline
func apart[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a^b > 0 {
			n++
		}
	}
	return n
}

//go:noinline
func sums[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a+b > 0 {
			n++
		}
	}
	return n
}

//go:noinline
func differences[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a-b < 0 {
			n++
		}
	}
	return n
}

//go:noinline
func products[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a*b > 0 {
			n++
		}
	}
	return n
}

//go:noinline
func shifted[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a<<1&b > 0 {
			n++
		}
	}
	return n
}

//go:noinline
func lower[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a < b {
			n++
		}
	}
	return n
}

//go:noinline
func higher[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a&b > b {
			n++
		}
	}
	return n
}

//go:noinline
func same[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a&b == 0 {
			n++
		}
	}
	return n
}

//go:noinline
func other[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a&b != 0 {
			n++
		}
	}
	return n
}

//go:noinline
func skipped[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		if a&b > 0 {
			continue
		}
		n += int(b & 3)
	}
	return n
}

//go:noinline
func halved[T int32 | int64 | uint32 | uint64](a T, all []T) (n int) {
	for _, b := range all {
		for c := a; c&b > 0; c /= 2 {
			n++
		}
	}
	return n
}

//go:noinline
func early[T int32 | int64 | uint32 | uint64](a T, all []T) int {
	for i, b := range all {
		if a&b > 0 && b > 1 {
			return i
		}
	}
	return len(all)
}
