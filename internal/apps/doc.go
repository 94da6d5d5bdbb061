// Package apps has four small applications of package client. None of them has a line about writes whose outcome is unknown. Their test
// runs them together on six nodes, disturbs the nodes, and checks what each application promises.
//
// # Reading order
//
//	inventory.go  stocks that stay exact: counters with a bound
//	bank.go       transfers between accounts: several keys in one write, listed and watched
//	queue.go      jobs that are finished once: a lease that ends with its job
//	leader.go     one leader at a time: writes that demand a lease
package apps
