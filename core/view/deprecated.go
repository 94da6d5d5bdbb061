package view

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
)

// LifeID is the former name of IncarnationID.
//
// Deprecated: use IncarnationID.
type LifeID = IncarnationID

// Founder is the former name of InitialMember.
//
// Deprecated: use InitialMember.
type Founder = InitialMember

// Founding is the former name of BootstrapProposal.
//
// Deprecated: use BootstrapProposal.
type Founding = BootstrapProposal

// AppendFounding is the former name of AppendBootstrapProposal.
//
// Deprecated: use AppendBootstrapProposal.
func AppendFounding(buf []byte, p BootstrapProposal) []byte { return AppendBootstrapProposal(buf, p) }

// ReadFounding is the former name of ReadBootstrapProposal.
//
// Deprecated: use ReadBootstrapProposal.
func ReadFounding(r *codec.Reader) BootstrapProposal { return ReadBootstrapProposal(r) }

// Found is the former name of InitialConfiguration.
//
// Deprecated: use InitialConfiguration.
func Found(p BootstrapProposal) *Configuration { return InitialConfiguration(p) }

// News is the former name of DescribeChanges.
//
// Deprecated: use DescribeChanges.
func News(old, next *Configuration) []string { return DescribeChanges(old, next) }

// Excuse is the former name of ExtendDeadlines.
//
// Deprecated: use ExtendDeadlines.
func (d *Detector) Excuse(now time.Duration) { d.ExtendDeadlines(now) }
