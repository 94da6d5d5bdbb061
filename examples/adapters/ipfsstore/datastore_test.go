package ipfsstore

import (
	"os"
	"testing"

	dstest "github.com/ipfs/go-datastore/test"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

func TestSuite(t *testing.T) {
	if os.Getenv("TIER") != "full" {
		dstest.ElemCount = 20 // the least that the suite allows; its default takes half a million requests
	}
	dstest.SubtestAll(t, New(storetest.Start(t, 4, 2).Client()))
}
