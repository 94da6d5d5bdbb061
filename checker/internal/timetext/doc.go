// Package timetext formats the times in the explanations of packages checker and linear.
//
// # Reading order
//
//	scale.go  how many digits the times need, and whether they are durations, dates or counts
package timetext
