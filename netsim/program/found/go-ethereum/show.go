//go:build ignore

// The key of a new account is not on the disk when its address is handed out.
package main

import (
	"fmt"
	"os"

	"github.com/ethereum/go-ethereum/accounts/keystore"
)

func main() {
	if os.Args[1] == "before" {
		// The call of "geth account new", here with --lightkdf.
		_, err := keystore.StoreKey("keystore", "secret", keystore.LightScryptN, keystore.LightScryptP)
		fmt.Println("StoreKey:", err)
		return
	}

	files, err := os.ReadDir("keystore")
	if err != nil {
		fmt.Println(err)
	}
	for _, file := range files {
		info, err := file.Info()
		if err != nil {
			panic(err)
		}
		fmt.Printf("key file %.5s...: %d bytes\n", file.Name(), info.Size())
	}
	ks := keystore.NewKeyStore("keystore", keystore.LightScryptN, keystore.LightScryptP)
	fmt.Println("accounts:", len(ks.Accounts()))
	for _, account := range ks.Accounts() {
		fmt.Println("Unlock:", ks.Unlock(account, "secret"))
	}
}
