//go:build ignore

// A power loss after Put leaves an empty file in the place of the private key.
package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/ipfs/boxo/keystore"
	"github.com/libp2p/go-libp2p/core/crypto"
)

func main() {
	keys := must(keystore.NewFSKeystore("keystore"))
	if os.Args[1] == "before" {
		key, _, err := crypto.GenerateEd25519Key(rand.Reader)
		check(err)
		check(keys.Put("blog", key))
		check(exec.Command("sync", "-f", ".").Run()) // the key is old, and safely on the disk

		// The calls of "ipfs key rename blog site".
		fmt.Println("Put site:", keys.Put("site", must(keys.Get("blog"))))
		fmt.Println("Delete blog:", keys.Delete("blog"))
		return
	}

	fmt.Println("List:", must(keys.List()))
	_, err := keys.Get("site")
	fmt.Println("Get site:", strings.ReplaceAll(fmt.Sprint(err), "\u00a0", " ")) // protobuf varies its spaces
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
