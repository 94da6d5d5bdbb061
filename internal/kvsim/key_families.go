package kvsim

import "slices"

// txnPrefix is the prefix of all transaction keys. The next letter names the key family.
const txnPrefix = "x"

// The key families.
var (
	addedAccounts   = []string{"xa0", "xa1", "xa2", "xa3"} // transfers by bounded addition
	swappedAccounts = []string{"xb0", "xb1", "xb2"}        // transfers by read and compare-and-swap
	mixedAccounts   = []string{"xm0", "xm4", "xm5"}        // both kinds of transfer
	counterKeys     = []string{"xc0", "xc1", "xc2"}        // bounded; with or without idempotency keys; without
	groupKeys       = []string{"xg0", "xg1", "xg2"}        // written and deleted together
	overlappingKeys = []string{"xt0", "xt1", "xt2", "xt3"} // any two or three are written together
	leaseKeys       = []string{"xl0", "xl1"}               // a lease, and a counter that only its holder adds to
	registerKeys    = []string{"xr0", "xr1"}               // written only through the log; also by any owner
	setKeys         = []string{"xs0"}

	banks   = [][]string{addedAccounts, swappedAccounts, mixedAccounts}
	txnKeys = slices.Concat(addedAccounts, swappedAccounts, counterKeys, groupKeys, leaseKeys, mixedAccounts, registerKeys, setKeys, overlappingKeys)
)
