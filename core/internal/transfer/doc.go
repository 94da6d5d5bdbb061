// Package transfer moves bulk data between nodes.
package transfer
