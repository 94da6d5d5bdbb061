package invariants

import (
	"strconv"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// describeQuery describes the data that a read-only operation requests.
func describeQuery(o *Operation) string {
	switch o.Op {
	case wire.OpKeyCount:
		return "the number of keys in shard " + o.Shard.String()
	case wire.OpView:
		return "its view"
	case wire.OpShardIDs:
		return "the shard ids"
	case wire.OpNodeShard:
		return "its shard"
	case wire.OpShardMembers:
		return "the members of shard " + o.Shard.String()
	case wire.OpProgress:
		return "the progress of a reshard"
	case wire.OpList:
		switch o.Kind {
		case listKeys:
			return o.Key + " in one snapshot"
		case listChanges:
			if o.Key != "k" {
				return "the changes to " + o.formatKeys()
			}
			return "the changes"
		case listRange:
		}
		return words.Counted(o.Count, "key") + " that begin with " + o.formatKeys()
	default:
		return o.Key
	}
}

// formatKeys returns the key, prefix or key list of an operation in capsule syntax.
func (o *Operation) formatKeys() string {
	if o.Kind == listKeys || o.Named {
		return o.Key
	}
	return escapeKey(o.Key)
}

// formatValue returns a quoted value, or "nothing" if it is empty.
func formatValue(value string) string {
	if value == "" {
		return "nothing"
	}
	return strconv.Quote(value)
}

// reasonSuffix formats a reason for the end of a sentence. It returns "" if there is none.
func reasonSuffix(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}
