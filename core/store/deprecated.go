package store

import "github.com/sequitur-kv/sequitur/core/causal"

// Notes is the former name of Metadata.
//
// Deprecated: use Metadata.
type Notes = Metadata

// Noted is the former name of Metadata.
//
// Deprecated: use Metadata.
func (v *Version) Noted() Metadata { return v.Metadata() }

// Have is the former name of Applied.
//
// Deprecated: use Applied.
func (s *Store) Have() causal.Coverage { return s.Applied() }
