// Package needs may be imported only from under cmd.
package needs
