// Package unversioned matches reads to writes whose version the client never learned, for packages checker and linear.
// See checker.Operation.Version for the rule.
//
// # Reading order
//
//	table.go  the writes, the reads, and the rule
package unversioned
