package interleave

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// A single-use token differs in each run, so the script refers to it by the step that issues it and the place where it
// appears. A token that is sent by mail appears in no response, but in a statement or in the log.

var (
	// tokenName matches the folded name of a field that may hold a token.
	tokenName = regexp.MustCompile(`token|code$|otp|pin$|secret|nonce|ticket|invit|voucher|coupon|refresh|key$|hash$`)
	// refreshPath matches the paths that may take a token in place of the usual credentials.
	refreshPath = regexp.MustCompile(`(?i)refresh|renew|rotate`)
	// identityName matches the folded name of a field that identifies a token's recipient.
	identityName = regexp.MustCompile(`mail|phone|mobile|^(user(name)?|login|identifier)$`)
	word         = regexp.MustCompile(`[\w~+-]+(?:\.[\w~+-]+)*(?:=+\B)?`)
	notRandom    = regexp.MustCompile(`^(\D{0,15}|\d{1,3}|\d{4}-\d\d-\d\d.*|\$.*|.*[\s@].*|[\d.]*\.\d+\w{0,2})$`)
)

// An issued value is a value that a call has produced.
type issued struct {
	place string // identifies it in other runs, and is a valid header name
	label string // its name, or the word before it
	value string
}

const placePrefix = "Issued-"

// issuedValues returns the values in the response, the output and the statements of a call.
func (e *exchange) issuedValues() (all []issued) {
	add := func(source, label, value string) {
		place := fmt.Sprint(placePrefix, crc32.ChecksumIEEE([]byte(source+" "+label)))
		if len(value) >= 4 && !strings.Contains(value, "\n") && !slices.ContainsFunc(all, func(i issued) bool { return i.place == place }) {
			all = append(all, issued{place, label, value})
		}
	}
	addWords := func(source, text string) {
		words := word.FindAllString(text, 200)
		for i := 1; i < len(words); i++ {
			add(source, words[i-1], words[i])
		}
	}
	members := web.Members(e.response.Body)
	for _, name := range slices.Sorted(maps.Keys(members)) {
		add("member", name, members[name])
		addWords("in member", members[name]) // a link
	}
	for line := range strings.Lines(e.response.Header) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		if cookie, err := http.ParseSetCookie(value); name == "Set-Cookie" && err == nil {
			add("cookie", cookie.Name, cookie.Value)
			add(cookie.Name, "Cookie", cookie.Name+"="+cookie.Value)
		} else if tokenName.MatchString(fold(name)) {
			add("header", name, value)
		} else if name == "Location" {
			addWords(name, value)
		}
	}
	for _, line := range slices.Backward(e.output) {
		addWords("output", line)
	}
	for _, s := range filter(e.statements, func(s statement) bool { return s.Changed }) {
		table := cmp.Or(tablesIn([]statement{s}, true)...)
		for i, parameter := range s.Parameters {
			add(table, strconv.Itoa(i), parameter)
			addWords(table, parameter)
		}
		addWords(table, s.Result)
		if s.Parameters == nil { // the values are in the text, and the word before one may be generated too
			for i, literal := range word.FindAllString(s.Text, 200) {
				add(table, strconv.Itoa(i), literal)
			}
		}
	}
	return all
}

// recordTokens makes the tokens that a call has issued available to placeholders, as the headers of another response.
// The call may have failed after it stored a token, because the simulation has no mail server.
func (e *exchange) recordTokens(known *web.Responses) {
	tokens := &web.Request{}
	for line := range strings.Lines(e.request.Captures) {
		if strings.Contains(line, "=header "+placePrefix) {
			tokens.Captures += line
		}
	}
	if tokens.Captures != "" {
		response := program.Message{Status: http.StatusOK}
		for _, i := range e.issuedValues() {
			response.Header += i.place + ": " + i.value + "\n"
		}
		known.Record(tokens, 0, response)
	}
}

// tokensIn returns the tokens that the call has issued, and that one of requests redeems.
func (e *exchange) tokensIn(requests []program.Message) (all []string) {
	for _, i := range e.issuedValues() {
		redeems := func(m program.Message) bool { return strings.Contains(m.Path+m.Header+m.Body, i.value) }
		if strings.Contains(e.request.Captures, i.place+"\n") && slices.ContainsFunc(requests, redeems) {
			all = append(all, i.value)
		}
	}
	return all
}

// tokenFields returns the places of a request that may hold a token.
func (s *search) tokenFields(r web.Request) (all []field) {
	for _, in := range s.inputs(r) {
		all = append(all, in.field)
	}
	all = append(all, s.pathParameters(r)...)
	if route := routes.Match(s.Routes, r.Method, r.Path); route != nil {
		for _, name := range route.Headers {
			all = append(all, withHeader(r, name, ""))
		}
	}
	all = filter(all, func(f field) bool { return tokenName.MatchString(fold(f.name)) && !mentions(f.name, "idempoten") })
	if refreshPath.MatchString(r.Path) {
		bearer := withHeader(r, "Authorization", "Bearer ")
		bearer.name = "refresh_token"
		all = append(all, bearer, withHeader(r, "Cookie", ""))
	}
	return all
}

// A guess is a field of a request, and the issued value that may belong in it.
type guess struct {
	field
	issued
	score int
}

// lastLookup returns the tables in which a rejected call probably looked for its token, from the last statement
// that changed nothing.
func (e *exchange) lastLookup() []string {
	for _, s := range slices.Backward(e.statements) {
		if !s.Changed && strings.Contains(strings.TrimSpace(s.Text), " ") { // not the end of a transaction
			return tablesIn([]statement{s}, false)
		}
	}
	return nil
}

// guesses returns the values of an issuer that may be the token of a step, most likely first.
func (s *search) guesses(step int, issuer *exchange) (all []guess) {
	const most = 5 // a service may lock a code after a few wrong attempts
	related := (&profile{exchange: *issuer}).affects(&s.profiles[step])
	lookedUp := slices.ContainsFunc(s.profiles[step].lastLookup(), func(table string) bool { return slices.Contains(tablesIn(issuer.statements, true), table) })
	sent := issuer.sent.Path + issuer.sent.Header + issuer.sent.Body
	path := fold(s.Script[step].Path)
	for _, f := range s.tokenFields(s.Script[step]) {
		for _, i := range issuer.issuedValues() {
			label, score := fold(i.label), 0
			for rank, holds := range []bool{ // each outweighs those before it
				len(i.value) >= 16, related, tokenName.MatchString(label),
				label == fold(f.name) || mentions(label, "refresh") && refreshPath.MatchString(path), lookedUp,
			} {
				if holds {
					score += 1 << rank
				}
			}
			if score > 1 && (f.name == "Cookie") == (i.label == "Cookie") && !notRandom.MatchString(i.value) && !strings.Contains(sent, i.value) {
				all = append(all, guess{f, i, score})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b guess) int { return b.score - a.score })
	var distinct []guess
	for _, g := range all {
		if len(distinct) < most && !slices.ContainsFunc(distinct, func(d guess) bool { return d.field == g.field && d.issued.value == g.issued.value }) {
			distinct = append(distinct, g)
		}
	}
	return distinct
}

// findToken looks for a token with which a request that has no effect has one. It returns the step that it has added,
// or -1.
func (s *search) findToken(step int) int {
	const attempts = 5
	if len(s.tokenFields(s.Script[step])) == 0 {
		return -1
	}
	var issuers []int
	guesses := map[int][]guess{}
	for i := range s.Script {
		if e := s.issuer(i); e != nil && s.profiles[i].origin != step && !slices.Contains(s.profiles[i].setup, step) {
			isRepeated := slices.ContainsFunc(issuers, func(j int) bool { return !s.Script[j].Opens && s.seed(j) == s.seed(i) })
			if guesses[i] = s.guesses(step, e); guesses[i] != nil && !isRepeated {
				issuers = append(issuers, i)
			}
		}
	}
	score := func(i int) int { // of two equally likely issuers, prefer the one with the closer path
		a, b, common := s.Script[i].Path, s.Script[step].Path, 0
		for common < min(len(a), len(b), 99) && a[common] == b[common] {
			common++
		}
		return 100*guesses[i][0].score + common
	}
	slices.SortStableFunc(issuers, func(a, b int) int { return score(b) - score(a) })
	for _, i := range issuers[:min(attempts, len(issuers))] {
		if found := s.redeem(step, i, guesses[i]); found >= 0 {
			return found
		}
	}
	return -1
}

// issuer returns the call of a step that may have issued a token, or nil.
func (s *search) issuer(step int) *exchange {
	switch p := &s.profiles[step]; {
	case s.Script[step].Opens:
		return &s.opening()[slices.Index(s.prerequisites(), step)]
	case p.role != unused && p.role != variant && s.Script[step].Method != http.MethodDelete && changesData(p.statements):
		return &p.exchange
	}
	return nil
}

// redeem tries the guesses about an issuer, as the same user and then as a second, invited one. It returns
// the step that it has added, or -1.
func (s *search) redeem(step, issuer int, guesses []guess) int {
	setup := s.setups([]int{step, issuer}, append(slices.Clone(s.profiles[issuer].setup), issuer))[0]
	var texts []string
	for _, g := range guesses {
		s.guessed++
		name := fmt.Sprint("token", s.guessed)
		s.Script[issuer].Captures += "\n" + name + "=header " + g.place + "\n"
		texts = append(texts, s.withIdentityOf(issuer, g.with("$"+name+g.escape)))
	}
	if found := s.deriveFirstEffective(step, setup, texts); found >= 0 || s.Script[issuer].Opens {
		return found
	}
	return s.asSecondUser(step, setup, issuer, texts)
}

// withIdentityOf returns text with the address or user name that the setup call of issuer has.
func (s *search) withIdentityOf(issuer int, text string) string {
	for _, known := range fieldsIn(s.setupText(issuer)) {
		for _, f := range fieldsIn(text) {
			if fold(f.name) == fold(known.name) && identityName.MatchString(fold(f.name)) && f.escape == known.escape {
				text = f.with(known.value())
				break
			}
		}
	}
	return text
}

// setupText returns the joined text of a step, with the generated values that it has in a setup.
func (s *search) setupText(step int) string {
	return fixValues(joined(&s.Script[step]), setupValues+step)
}
