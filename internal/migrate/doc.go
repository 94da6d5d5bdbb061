// Package migrate converts what earlier releases have stored into the current formats, so that package core knows only
// those. It performs no IO.
package migrate
