// Command autocert shows that a power loss leaves an empty account key, after which the manager no longer contacts
// the certificate authority.
package main

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"

	"golang.org/x/crypto/acme"
	"golang.org/x/crypto/acme/autocert"

	"github.com/sequitur-kv/sequitur/netsim/program/found/internal/demo"
)

func main() {
	demo.BeforePowerCut() // both runs do the same

	// The autocert manager stores its account key before its first request, so the test CA can reject all requests.
	var contacted atomic.Bool
	authority := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		contacted.Store(true)
		w.WriteHeader(http.StatusForbidden)
	}))
	defer authority.Close()

	manager := autocert.Manager{
		Client: &acme.Client{DirectoryURL: authority.URL},
		Cache:  autocert.DirCache("certs"),
		Prompt: autocert.AcceptTOS,
	}
	_, err := manager.GetCertificate(&tls.ClientHelloInfo{ServerName: "shop.example"})
	fmt.Println("the account key is empty:", demo.Must(os.Stat("certs/acme_account+key")).Size() == 0)
	if contacted.Load() {
		fmt.Println("GetCertificate contacts the authority")
	} else {
		fmt.Println("GetCertificate fails without contacting the authority:", err)
	}
}
