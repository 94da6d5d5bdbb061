//go:build ignore

// AppendImage fails on a full disk. The retry returns nil, and the image is corrupt.
package main

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

func main() {
	dir := must(os.MkdirTemp("", "layout"))
	defer os.RemoveAll(dir)
	path := must(layout.Write(dir, empty.Index))
	base := must(random.Image(1024, 1))
	check(path.AppendImage(base))
	image := must(mutate.Config(base, v1.Config{User: "app"})) // same layer, new config

	var limit syscall.Rlimit
	check(syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit))
	check(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: 100, Max: limit.Max}))
	err := path.AppendImage(image)
	check(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit))
	fmt.Println("AppendImage on a full disk:", errors.Unwrap(err))

	fmt.Println("AppendImage with free space:", path.AppendImage(image))
	stored := must(path.Image(must(image.Digest())))
	fmt.Println("validate.Image:", validate.Image(stored))
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
