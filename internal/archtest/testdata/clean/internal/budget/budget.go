// Package budget imports nothing.
package budget
