package survey

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	testPassword  = "Tr7-quiet!Sq"
	otherPassword = "Vk4-other!Sq"
	constantUUID  = "5e900000-0000-4000-8000-00000000000a"
)

var (
	passwordName    = regexp.MustCompile(`pass(word|wd|phrase)|^pass$|^pwd$`)
	referenceName   = regexp.MustCompile(`(?i:[_-](id|ids|uuid))$|[a-z](ID|Id|IDs|Ids|UUID)$`)
	keyName         = regexp.MustCompile(`^(key|name|id|slug|path)$`)
	timeName        = regexp.MustCompile(`date|time$|deadline|birth|^dob$|^(created|updated|expires|due|starts?|ends?|scheduled|published)(at|on)$|^due$`)
	endTimeName     = regexp.MustCompile(`end|expir|until|leave|checkout|finish|^to$`)
	permissiveName  = regexp.MustCompile(`admin|active|enabled|public|published|accept|agree|visible|available|oncall`) // true allows more actions or shows more data
	smallNumberName = regexp.MustCompile(`rating|priority|status|quantity|qty`)
	loginName       = regexp.MustCompile(`^(login|identifier|identity|user|account|emailorusername|usernameoremail)$`)
)

func isPassword(name string) bool { return passwordName.MatchString(normalizeName(name)) }

// isReference reports whether the named field holds the ID of another resource.
func isReference(name string) bool {
	return referenceName.MatchString(name) && !idempotencyField.MatchString(`"`+name+`":""`)
}

// candidateValues returns the candidate JSON values for a field, most likely first.
func (s *surveyor) candidateValues(f routes.Field, style bodyStyle) []string {
	number := f.Kind == routes.Integer || f.Kind == routes.Float
	existing := s.existingValue("", f.Name)
	if number {
		existing = s.existingValue(normalizeName(f.Name), "id")
	}
	var all []string
	switch party := s.partyValue(f); {
	case f.Kind == routes.Object && len(f.Fields) > 0:
		return []string{formatJSONObject(s.draftFields(f.Fields, style, false)), formatJSONObject(s.draftFields(f.Fields, minimalFields, false))}
	case f.Kind == routes.Object:
		return []string{`{"note":"$value"}`, "{}"}
	case f.Kind == routes.List:
		element := routes.Field{}
		if len(f.Fields) > 0 {
			element = f.Fields[0]
		}
		element.Name = f.Name
		return []string{"[" + s.candidateValues(element, style)[0] + "]", "[]"}
	case f.Kind == routes.Bool && permissiveName.MatchString(normalizeName(f.Name)):
		return []string{"true", "false"}
	case f.Kind == routes.Bool:
		return []string{"false", "true"}
	case len(f.OneOf) > 0:
		all = slices.DeleteFunc(slices.Clone(f.OneOf), func(one string) bool { return one == "" })
		slices.SortStableFunc(all, func(a, b string) int { return cmp.Compare(privilegeRank(b), privilegeRank(a)) })
		all = append(all[:min(3, len(all))], "$value")
	case style == hintedValues && len(f.Hints) > 0:
		all = slices.Clone(f.Hints)
	case style == nextDay && f.Kind == routes.Time:
		all = []string{timeOnNextDay(normalizeName(f.Name))}
	case party != "":
		all = []string{party}
	case style >= existingValues && !isReference(f.Name) && existing != "":
		all = []string{existing}
	case isReference(f.Name):
		all = slices.DeleteFunc([]string{s.idPlaceholderFor(f.Name), constantUUID, defaultParameterValue}, func(id string) bool { return id == "" || number && id == constantUUID })
	case style == fixedKeyFields && keyName.MatchString(normalizeName(f.Name)):
		all = []string{defaultParameterValue}
	case number:
		all = candidateNumbers(f, style)
	default:
		all = candidateStrings(f)
	}
	for i := range all {
		if !number || all[i] == "$value" {
			all[i] = strconv.Quote(all[i])
		}
	}
	return all
}

// privilegeRank ranks admin roles first, because such an account can reach the most routes.
func privilegeRank(role string) int { return strings.Count(strings.ToLower(role), "admin") }

func candidateNumbers(f routes.Field, style bodyStyle) []string {
	if unique := fallback.UniqueNumberChoices(f.Max); style == uniqueNumbers && unique != nil {
		return unique
	}
	name, usual := normalizeName(f.Name), 10
	switch {
	case style == smallestAmounts:
		usual = 1
	case strings.Contains(name, "year"):
		usual = 2020
	case strings.Contains(name, "phone") || strings.Contains(name, "contact") || strings.Contains(name, "mobile"):
		return []string{"98765$number", "10"}
	case name == "age":
		usual = 30
	case strings.Contains(name, "expir") || strings.Contains(name, "ttl"):
		usual = 3600
	case smallNumberName.MatchString(name):
		usual = 1
	}
	if usual = max(usual, f.Min); f.Max > 0 {
		usual = min(usual, f.Max)
	}
	return []string{strconv.Itoa(usual), "1", "1000"}
}

// textsByName lists candidate strings for fields whose name or format matches a pattern.
var textsByName = []struct {
	name  *regexp.Regexp
	texts []string
}{
	{regexp.MustCompile(`mail`), []string{"$value@example.com"}},
	{regexp.MustCompile(`url|uri$|link$|website`), []string{"https://example.com/$value"}},
	{regexp.MustCompile(`phone|mobile|e164`), []string{"+155501$number", "07123$number", "+4471234$number", "071234$number"}},
	{regexp.MustCompile(`uuid|^id$|idempotency|requestid|eventid|messageid`), []string{"$newid", "$value"}},
	{regexp.MustCompile(`numeric|^amount$|^price$`), []string{"$number", "10"}},
	{regexp.MustCompile(`currency|iso4217`), []string{"USD"}},
	{regexp.MustCompile(`country|iso3166`), []string{"US"}},
	{regexp.MustCompile(`colou?r`), []string{"#336699"}},
	{regexp.MustCompile(`timezone`), []string{"UTC"}},
	{regexp.MustCompile(`^role$`), []string{"admin", "user"}},
	{regexp.MustCompile(`^gender$`), []string{"female", "F"}},
	{regexp.MustCompile(`^(http)?method$`), []string{"POST", "$value"}},
	{regexp.MustCompile(`^alpha$`), []string{"sequitur"}},
}

func candidateStrings(f routes.Field) []string {
	name := normalizeName(f.Name)
	switch {
	case isPassword(name) || isPassword(f.Same):
		return []string{testPassword, "Tr7quietSq", testPassword + "-and-longer"}
	case f.Kind == routes.Time:
		return candidateTimes(name, time.RFC3339)
	case strings.Contains(f.Format, "06") || strings.Contains(f.Format, "15:04"):
		return candidateTimes(name, f.Format)
	case f.Kind == routes.UUID:
		return []string{"$newid"}
	case loginName.MatchString(name):
		return []string{"$value", "$value@example.com"}
	}
	for _, word := range []string{normalizeName(f.Format), name} {
		for _, look := range textsByName {
			if look.name.MatchString(word) {
				return slices.Clone(look.texts)
			}
		}
	}
	const length = len("v10000")
	switch {
	case timeName.MatchString(name) && !strings.Contains(name, "update") && !strings.Contains(name, "candidate"):
		return slices.Concat(candidateTimes(name, time.DateOnly)[:1], candidateTimes(name, time.RFC3339), candidateTimes(name, time.DateOnly)[1:])
	case f.Max > 0 && f.Max < length:
		return []string{strings.Repeat("a", max(1, f.Min, f.Max-1))}
	}
	return []string{strings.Repeat("a", max(0, f.Min-length)) + "$value", "a text that is long enough for most $value"}
}

// candidateTimes returns two values for the named time field, formatted with layout. The first is in the simulation's
// future, or decades ago for a birthday; the second is the start of the simulation. A field for an end time gets a
// later value than one for a start time.
func candidateTimes(name, layout string) []string {
	begin := time.Unix(0, netsim.DefaultEpoch).UTC()
	later := begin.AddDate(0, 0, 14)
	switch {
	case strings.Contains(name, "birth") || name == "dob":
		later = begin.AddDate(-30, 0, 0)
	case endTimeName.MatchString(name):
		later = later.AddDate(0, 1, 0).Add(time.Hour)
	}
	return []string{later.Format(layout), begin.Format(layout)}
}

// timeOnNextDay returns 10:00 on the second day of the simulation, or 11:00 for an end time.
func timeOnNextDay(name string) string {
	at := time.Unix(0, netsim.DefaultEpoch).UTC().Add(34 * time.Hour)
	if endTimeName.MatchString(name) {
		at = at.Add(time.Hour)
	}
	return at.Format(time.RFC3339)
}
