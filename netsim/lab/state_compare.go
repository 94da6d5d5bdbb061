package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// stateChange is a change of one field.
type stateChange struct {
	field  string
	text   string // such as "term 1→2"
	isTime bool
}

func (v variable) change(text string) stateChange {
	return stateChange{field: v.field, text: text, isTime: v.isTime}
}

// compareSnapshots returns the changes from one snapshot to the next.
func compareSnapshots(before, after []variable) (changes []stateChange) {
	if slices.EqualFunc(before, after, variable.equals) {
		return nil
	}
	type place struct{ field, key string }
	old := make(map[place]variable, len(before))
	for _, v := range before {
		old[place{v.field, v.key}] = v
	}
	for _, v := range after {
		was, existed := old[place{v.field, v.key}]
		delete(old, place{v.field, v.key})
		switch {
		case !existed && v.isEmptyField():
		case !existed:
			changes = append(changes, v.change(shortName(v.field)+v.key+"="+v.value))
		case was.parts != nil && v.parts != nil:
			if inner := compareSnapshots(was.parts, v.parts); len(inner) > 0 {
				changes = append(changes, v.change(shortName(v.field)+v.key+"{"+joinChanges(inner)+"}"))
			}
		case was.value != v.value:
			changes = append(changes, v.change(shortName(v.field)+v.key+" "+was.value+"→"+v.value))
		}
	}
	removed := slices.DeleteFunc(slices.Clone(before), func(v variable) bool {
		_, gone := old[place{v.field, v.key}]
		return !gone || v.isEmptyField()
	})
	for len(removed) > 0 {
		first := removed[0]
		count := 1
		for count < len(removed) && removed[count].field == first.field {
			count++
		}
		text := shortName(first.field) + first.key
		if count > 1 {
			text += " to " + removed[count-1].key
		}
		changes = append(changes, first.change(text+" removed"))
		removed = removed[count:]
	}
	return changes
}

// joinChanges lists the first few changes.
func joinChanges(changes []stateChange) string {
	var texts []string
	for _, change := range changes[:min(len(changes), maxChangesInEntry)] {
		texts = append(texts, change.text)
	}
	if more := len(changes) - len(texts); more > 0 {
		texts = append(texts, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, ", ")
}

// shortName returns the last two parts of the name of a field.
func shortName(field string) string {
	parts := strings.Split(cmp.Or(field, "state"), ".")
	return strings.Join(parts[max(0, len(parts)-2):], ".")
}
