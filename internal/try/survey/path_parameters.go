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

// defaultParameterValue is the value for a parameter about which nothing is known.
const defaultParameterValue = "1"

var (
	pathParameter     = regexp.MustCompile(`\{[^}]*\}`)
	identifierPattern = regexp.MustCompile(`^[A-Za-z]\w*$`)
	nonAlphanumeric   = regexp.MustCompile(`[^a-z0-9]`)
	createVerbPrefix  = regexp.MustCompile(`^(create|add|new|save|submit|register|upload)`)
)

// resourceType is a type of resource that a request creates.
type resourceType struct {
	name       string // such as "note"
	creator    web.Request
	pathPrefix string // the path before the ID parameter, without parameter names
	id         string // the placeholder for the ID, such as $note_id
}

// normalizeName returns name in lower case, without word separators.
func normalizeName(name string) string {
	return nonAlphanumeric.ReplaceAllString(strings.ToLower(name), "")
}

// singular returns the singular form of most English nouns.
func singular(name string) string {
	for _, ending := range [][2]string{{"vies", "vie"}, {"kies", "kie"}, {"ies", "y"}, {"sses", "ss"}, {"xes", "x"}, {"ches", "ch"}, {"ss", "ss"}, {"us", "us"}, {"s", ""}} {
		if stem, found := strings.CutSuffix(name, ending[0]); found {
			return stem + ending[1]
		}
	}
	return name
}

// resourceName returns the resource name of a path: "note" for /api/notes/{id} and for /notes/create.
func resourceName(path string) string {
	for _, part := range slices.Backward(strings.Split(pathParameter.ReplaceAllString(path, ""), "/")) {
		if name := singular(createVerbPrefix.ReplaceAllString(normalizeName(part), "")); identifierPattern.MatchString(name) {
			return name
		}
	}
	return "item"
}

// newResponseName returns an unused name under which to save the responses of a route.
func (s *surveyor) newResponseName(path string) string {
	name := resourceName(path)
	if strings.HasPrefix(name, "value") || strings.HasPrefix(name, "number") { // $value_id would be parsed as $value
		name = "the" + name
	}
	taken := func(name string) bool {
		return name == loginResponseName || name == signUpResponseName || name == "signup" || slices.ContainsFunc(s.result.Script, func(r web.Request) bool { return r.As == name })
	}
	free := name
	for n := 2; taken(free); n++ {
		free = fmt.Sprint(name, n)
	}
	return free
}

func withoutParameterNames(path string) string {
	return strings.TrimSuffix(pathParameter.ReplaceAllString(path, "{}"), "/")
}

// idPlaceholderFor returns the placeholder for the ID that a name such as category_id refers to, or "" if there is
// no such resource. For a row from the schema, it returns the ID itself.
func (s *surveyor) idPlaceholderFor(name string) string {
	stem := normalizeName(name)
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
	if isReference(name) {
		return s.existingValue(stem, "id")
	}
	return ""
}

// fillPathParameters replaces the parameters of path with placeholders for the IDs of created resources. If lastValue
// is not empty, the last parameter is replaced with it instead.
func (s *surveyor) fillPathParameters(path, lastValue string) string {
	for _, at := range slices.Backward(pathParameter.FindAllStringIndex(path, -1)) {
		word := lastValue
		lastValue = ""
		name, owner := strings.Trim(path[at[0]:at[1]], "{}"), resourceName(path[:at[0]])
		existing := s.existingValue(owner, name)
		if strings.HasSuffix(existing, "_"+name) && name != "id" { // such as {sku}
			word = cmp.Or(word, existing)
		}
		for _, t := range s.resources {
			if t.pathPrefix == withoutParameterNames(path[:at[0]]) {
				word = cmp.Or(word, t.id)
			}
		}
		path = path[:at[0]] + cmp.Or(word, s.idPlaceholderFor(name), s.idPlaceholderFor(owner), existing, s.existingValue("", name), defaultParameterValue) + path[at[1]:]
	}
	return path
}

var idName = regexp.MustCompile(`(?i)(^|_)(id|uuid)$|[a-z](ID|Id)$|slug|code|key|short|hash|name`)

// candidateIDPlaceholders returns the placeholders that may hold the ID of the resource that r created, most likely
// first.
func (s *surveyor) candidateIDPlaceholders(r *web.Request, resp program.Message) (all []string) {
	rank := func(name string) int {
		return slices.Index([]string{"name", "key", "code", "slug", "uuid", r.As + "id", "id"}, normalizeName(name))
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

// pathSimilarity scores how likely two paths are to refer to the same resources.
func pathSimilarity(a, b string) (score int) {
	if resourceName(a) == resourceName(b) {
		score += 10
	}
	as, bs := strings.Split(withoutParameterNames(a), "/"), strings.Split(withoutParameterNames(b), "/")
	common := 0
	for common < min(len(as), len(bs)) && as[common] == bs[common] {
		common++
	}
	return score + 3*common - (len(bs) - common)
}
