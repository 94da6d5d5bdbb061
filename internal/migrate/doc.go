// Package migrate converts the records and messages of earlier releases, so that package core knows only the current
// formats. It performs no IO.
package migrate
