//go:build !linux

package httpnode

func vethIndexes() []int { return nil }
