// Package version has what was.
package version
