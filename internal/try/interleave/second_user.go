package interleave

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// The names that package survey gives to the sign-up, to the login and to the user.
const signUpName, loginName, userName = "account", "login", "tester$client"

// asSecondUser tries texts as a second user, because an owner cannot accept an invitation or bid in an
// auction. If the step inviter names an address, the second user signs up with it. It returns
// the step that it has added, or -1.
func (s *search) asSecondUser(step int, setup []int, inviter int, texts []string) int {
	login := filter(s.prerequisites(), func(i int) bool { return s.Script[i].As == signUpName || s.Script[i].As == loginName })
	if !slices.ContainsFunc(login, func(i int) bool { return strings.Contains(s.Script[i].Body, "$client") }) ||
		!strings.Contains(s.Script[step].Header, "$"+loginName+"_") {
		return -1
	}
	name := "tester9$client"
	for _, f := range fieldsIn(s.setupText(inviter)) {
		if local, _, isAddress := strings.Cut(f.value(), "@"); isAddress && local != userName {
			name = local
		}
	}
	prefix := fmt.Sprint("user", len(s.Script))
	rename := strings.NewReplacer(userName, name, "$client", "9$client", "$"+signUpName+"_", "$"+prefix+signUpName+"_", "$"+loginName+"_", "$"+prefix+loginName+"_")
	var added []int
	for _, i := range login {
		r := withText(s.Script[i], rename.Replace(joined(&s.Script[i])))
		added = append(added, s.add(web.Request{Method: r.Method, Path: r.Path, Header: r.Header, Body: r.Body, As: prefix + r.As},
			profile{origin: i, role: secondUser, setup: slices.Clone(added)}))
	}
	texts = slices.Clone(texts)
	for i := range texts {
		texts[i] = rename.Replace(texts[i])
	}
	return s.deriveFirstEffective(step, union(setup, added), texts)
}
