package interleave

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// A variation generates calls of one request that differ in one respect, and share everything else.
type variation struct {
	nth      func(n int) (prepare []call, c call)
	repeats  int            // how many calls to send in search of a limit
	omitted  []int          // from the request's setup
	replaced map[int]string // other texts for steps of that setup
}

// These numbers of calls reach a limit of 100, or of 10 if each call is expensive.
const manyRepeats, fewRepeats = 101, 11

const maxFields = 4 // of a request, for each kind of variation

var (
	generated = regexp.MustCompile(`\$(value|number|newid)`)
	// literalID captures a number in a path, or in a field or header whose name suggests that it identifies something.
	literalID = regexp.MustCompile(`/(\d{1,9})(?:[/?\x00])|(?:[_"-](?i:id)|[a-z]I[dD])"?\s*[:=]\s*"?(\d{1,9})[^\w-]`)
)

// joined returns the parts of r that can hold placeholders as one text. withText is its inverse.
func joined(r *web.Request) string { return r.Path + "\x00" + r.Header + "\x00" + r.Body + "\x00" }

func withText(r web.Request, text string) web.Request {
	parts := strings.SplitN(strings.TrimSuffix(text, "\x00"), "\x00", 3)
	r.Path, r.Header, r.Body = parts[0], parts[1], parts[2]
	return r
}

// edited returns a variation with new generated values, in which call n has the text that edit returns.
func (s *search) edited(step int, edit func(n int) string) variation {
	v := variation{nth: func(n int) ([]call, call) { return nil, call{withText(s.Script[step], edit(n)), 0, racingValues + n} }, repeats: manyRepeats}
	if mentions(s.Script[step].Body, "passw") { // hashing is slow
		v.repeats = fewRepeats
	}
	return v
}

// newValues returns the variation whose calls differ only in their generated values.
func (s *search) newValues(step int) variation {
	return s.edited(step, func(int) string { return joined(&s.Script[step]) })
}

// fixValues expands the generated placeholders of text for value.
func fixValues(text string, value int) string {
	return generated.ReplaceAllStringFunc(text, func(name string) string { return (&web.Request{Body: name}).With(value).Body })
}

// withFixedValues returns copies of text with all generated placeholders, or a single one, expanded for value.
func withFixedValues(text string, value int) (all []string) {
	shared := generated.FindAllStringIndex(text, maxFields)
	if len(shared) > 1 {
		shared = slices.Insert(shared, 0, []int{0, len(text)})
	}
	for _, at := range shared {
		all = append(all, text[:at[0]]+fixValues(text[at[0]:at[1]], value)+text[at[1]:])
	}
	return all
}

// variations returns the variations of a request other than newValues.
func (s *search) variations(step int) (all []variation) {
	text := joined(&s.Script[step])
	// The calls share all generated values, like a double click, or one of them, like two users who pick one name.
	for _, fixed := range withFixedValues(text, racingValues) {
		all = append(all, s.edited(step, func(int) string { return fixed }))
		all[len(all)-1].repeats = fewRepeats
	}
	// The calls refer to neighboring rows that the schema has inserted.
	for _, at := range literalID.FindAllStringSubmatchIndex(text, maxFields) {
		from, to := max(at[2], at[4]), max(at[3], at[5])
		id, _ := strconv.Atoi(text[from:to]) // at most nine digits
		all = append(all, s.edited(step, func(n int) string { return fmt.Sprint(text[:from], id+n, text[to:]) }))
	}
	for _, provider := range s.providers(step) {
		all = append(all, s.siblings(step, provider)...)
	}
	return append(all, s.reversed(step)...)
}

// siblings returns the variations in which each call has its own instance of provider's resource, such as a user or a
// cart. The setup steps that use that instance are repeated for it, unless they create something else to share. A rule
// such as "one doctor per ward stays on call" needs instances that share a value, and no spare one in the setup.
func (s *search) siblings(step, provider int) (all []variation) {
	p, original, value := &s.profiles[step], s.Script[provider], setupValues+provider
	var own []int
	for _, i := range p.setup {
		signsIn := s.Script[i].Opens && original.Opens || s.profiles[i].role == secondUser && s.profiles[provider].role == secondUser
		isSignUp := i < provider && signsIn && strings.Contains(joined(&original), "$client")
		usesOwn := slices.ContainsFunc(s.providers(i), func(j int) bool { return slices.Contains(own, j) })
		isShared := slices.ContainsFunc(append([]int{step}, p.setup...), func(user int) bool { return slices.Contains(s.providers(user), i) })
		if i == provider || isSignUp || usesOwn && !isShared {
			own = append(own, i)
		}
	}
	creators := []string{joined(&original)}
	looksUpValue := func(s program.Statement) bool {
		return !s.Changed && mentions(fmt.Sprint(s.Text, s.Parameters), strconv.Itoa(value))
	}
	if !p.succeeded() || slices.ContainsFunc(p.statements, looksUpValue) {
		creators = append(creators, withFixedValues(creators[0], value)...)
	}
	spares := filter(without(p.setup, s.prerequisites(union(p.setup, []int{step})...)...), func(i int) bool { return p.succeeded() && s.seed(i) == s.seed(provider) })
	for _, creator := range creators {
		all = append(all, variation{nth: func(n int) (prepare []call, _ call) {
			if n > 0 {
				prepare = s.calls(own, n)
				prepare[slices.Index(own, provider)].request = withText(original, creator)
			}
			return prepare, call{s.Script[step], n, racingValues + n}
		}, repeats: fewRepeats, omitted: spares[:min(1, len(spares))]})
	}
	return all
}

// reversed returns a variation in which the second call swaps two resources of the same kind, like a transfer in the
// opposite direction. It returns nil if the request does not refer to two such resources.
func (s *search) reversed(step int) []variation {
	byPath := map[string]string{}
	for _, b := range placeholders(&s.Script[step]) {
		provider := s.provider(step, b)
		if provider < 0 {
			continue
		}
		a := byPath[s.Script[provider].Path]
		if byPath[s.Script[provider].Path] = b; a == "" || s.provider(step, a) == provider {
			continue
		}
		var swapped []call // the setup steps that use either resource, and then the request
		for _, c := range s.calls(append(slices.Clone(s.profiles[step].setup), step), 1) {
			text := placeholder.ReplaceAllStringFunc(joined(&c.request), func(name string) string { return cmp.Or(map[string]string{a: b, b: a}[name], name) })
			if text != joined(&c.request) {
				swapped = append(swapped, call{withText(c.request, text), 0, c.value})
			}
		}
		return []variation{{nth: func(n int) ([]call, call) {
			if n == 0 {
				return s.newValues(step).nth(0)
			}
			return swapped[:len(swapped)-1], swapped[len(swapped)-1]
		}}}
	}
	return nil
}

var scalarMember = regexp.MustCompile(`"[^"]+"\s*:\s*("(?:[^"\\]|\\.)*"|[\w$.-]+)\s*,?`)

// partialUpdates returns two calls of an update, each without another field, or nil. A handler that saves the whole row
// overwrites the field that its request omits. Generated values are preferred, because they always change the row.
func partialUpdates(r web.Request) (calls []call) {
	members := scalarMember.FindAllString(r.Body, -1)
	if r.Method != http.MethodPatch && r.Method != http.MethodPut || len(members) < 2 {
		return nil
	}
	slices.SortStableFunc(members, func(a, b string) int { return len(generated.FindString(a)) - len(generated.FindString(b)) })
	for i, member := range members[len(members)-2:] {
		c := call{r, 0, racingValues + i}
		c.request.Body = trailingComma.ReplaceAllString(strings.Replace(r.Body, member, "", 1), "}")
		calls = append(calls, c)
	}
	return calls
}

var trailingComma = regexp.MustCompile(`,\s*}`)
