// Package version imports nothing.
package version
