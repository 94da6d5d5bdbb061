package survey

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// example is the value for a parameter about which nothing is known.
const example = "1"

var (
	parameter         = regexp.MustCompile(`\{[^}]*\}`)
	identifierPattern = regexp.MustCompile(`^[A-Za-z]\w*$`)
	noLetter          = regexp.MustCompile(`[^a-z0-9]`)
	verb              = regexp.MustCompile(`^(create|add|new|save|submit|register|upload)`)
)

// resource is a type of resource that a request creates.
type resource struct {
	name  string // the request's As
	below string // the path before the ID parameter, without parameter names
	id    string // the placeholder for the ID, such as $note_id
}

// normalize returns name in lower case, without word separators.
func normalize(name string) string { return noLetter.ReplaceAllString(strings.ToLower(name), "") }

// singular returns the singular form of most English nouns.
func singular(name string) string {
	for _, ending := range [][2]string{{"vies", "vie"}, {"kies", "kie"}, {"ies", "y"}, {"sses", "ss"}, {"xes", "x"}, {"ches", "ch"}, {"ss", "ss"}, {"us", "us"}, {"s", ""}} {
		if stem, found := strings.CutSuffix(name, ending[0]); found {
			return stem + ending[1]
		}
	}
	return name
}

// noun returns the resource name of a path: "note" for /api/notes/{id} and for /notes/create.
func noun(path string) string {
	for _, part := range slices.Backward(strings.Split(parameter.ReplaceAllString(path, ""), "/")) {
		if name := singular(verb.ReplaceAllString(normalize(part), "")); identifierPattern.MatchString(name) {
			return name
		}
	}
	return "item"
}

// newName returns an unused name under which to save the responses of a route.
func (s *surveyor) newName(path string) string {
	name := noun(path)
	if strings.HasPrefix(name, "value") || strings.HasPrefix(name, "number") { // $value_id would be parsed as $value
		name = "the" + name
	}
	taken := func(name string) bool {
		return name == signedIn || name == signedUp || name == "signup" || slices.ContainsFunc(s.successfulWrites, func(r web.Request) bool { return r.As == name })
	}
	free := name
	for n := 2; taken(free); n++ {
		free = fmt.Sprint(name, n)
	}
	return free
}

func shape(path string) string {
	return strings.TrimSuffix(parameter.ReplaceAllString(path, "{}"), "/")
}

// idOf returns the placeholder for the ID that a name such as category_id refers to, or "" if no request creates such
// a resource.
func (s *surveyor) idOf(name string) string {
	stem := normalize(name)
	for _, ending := range []string{"uuid", "ids", "id"} {
		stem = strings.TrimSuffix(stem, ending)
	}
	if slices.Contains([]string{"user", "owner", "author", "creator"}, stem) {
		for _, word := range []string{"$login_user_id", "$login_userId", "$login_id", "$account_id", "$account_user_id", "$account_ID"} {
			if len(s.loginRequests) > 0 && s.client.vars.Unresolved(word) == "" {
				return word
			}
		}
	}
	for _, t := range s.resources {
		if stem != "" && (strings.HasSuffix(stem, t.name) || strings.HasSuffix(t.name, stem)) {
			return t.id
		}
	}
	return ""
}

// resolved replaces the parameters of path with placeholders for the IDs of created resources. If last is not empty,
// it replaces the last parameter.
func (s *surveyor) resolved(path, last string) string {
	places := parameter.FindAllStringIndex(path, -1)
	for i, at := range slices.Backward(places) {
		word := ""
		if i == len(places)-1 {
			word = last
		}
		for _, t := range s.resources {
			if t.below == shape(path[:at[0]]) {
				word = cmp.Or(word, t.id)
			}
		}
		path = path[:at[0]] + cmp.Or(word, s.idOf(path[at[0]:at[1]]), s.idOf(noun(path[:at[0]])), example) + path[at[1]:]
	}
	return path
}

var idName = regexp.MustCompile(`(?i)(^|_)(id|uuid)$|[a-z](ID|Id)$|slug|code|key|short|hash|name`)

// ids returns the placeholders that may hold the ID of the resource that r created, most likely first.
func (s *surveyor) ids(r *web.Request, resp program.Message) (all []string) {
	rank := func(name string) int {
		return slices.Index([]string{"name", "key", "code", "slug", "uuid", r.As + "id", "id"}, normalize(name))
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(web.Members(resp.Body))), func(name string) bool {
		return !identifierPattern.MatchString(name) || !idName.MatchString(name)
	})
	slices.SortStableFunc(names, func(a, b string) int { return rank(b) - rank(a) })
	names = append(names[:min(4, len(names))], "location")
	if strings.Contains(r.Body, "$newid") {
		names = append(names, "sentid")
	}
	for _, name := range append(names, "sent") {
		if word := "$" + r.As + "_" + name; s.client.vars.Unresolved(word) == "" {
			all = append(all, word)
		}
	}
	return all
}

// closeness scores how likely two paths are to refer to the same resources.
func closeness(a, b string) (score int) {
	if noun(a) == noun(b) {
		score += 10
	}
	as, bs := strings.Split(shape(a), "/"), strings.Split(shape(b), "/")
	common := 0
	for common < min(len(as), len(bs)) && as[common] == bs[common] {
		common++
	}
	return score + 3*common - (len(bs) - common)
}
