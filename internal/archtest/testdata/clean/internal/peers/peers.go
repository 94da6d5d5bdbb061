// Package peers imports nothing.
package peers
