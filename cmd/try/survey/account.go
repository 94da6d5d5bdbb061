package survey

import (
	"cmp"
	"maps"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/cmd/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

var (
	signsUp = regexp.MustCompile(`(?i)regist|sign.?up|setup|install|(users?|accounts?|customers?|members?)(/create|/new)?/?$`)
	signsIn = regexp.MustCompile(`(?i)log.?in|sign.?in|session|token|authenticat|auth/?$`)
	// Requests for these would end the session, or the service.
	harmful = regexp.MustCompile(`(?i)log.?out|sign.?out|password|refresh|revoke|shutdown|restart|reset|2fa|mfa|totp|/(raft|cluster)/|^/(join|leave)$`)
)

// The names of the answers to the sign-up and to the login.
const (
	signedUp = "account"
	signedIn = "login"
)

// ownName puts the name of a client's account in the place of values.
var ownName = strings.NewReplacer("$value", "tester$client", "$number", "1000$client")

// withPassword are the routes that take a password and match a pattern, the shortest first.
func (s *surveyor) withPassword(pattern *regexp.Regexp) (all []*routes.Route) {
	for i := range s.Routes {
		r := &s.Routes[i]
		takes := slices.ContainsFunc(flat(r.Fields), func(f routes.Field) bool { return isPassword(f.Name) })
		if takes && (r.Method == http.MethodPost || r.Method == "") && !harmful.MatchString(r.Path) && !strings.Contains(r.Path, "{") &&
			(pattern.MatchString(r.Path) || pattern.MatchString(r.Handler)) {
			all = append(all, r)
		}
	}
	slices.SortStableFunc(all, func(a, b *routes.Route) int { return len(a.Path) - len(b.Path) })
	return all
}

// logIn looks for a way in: the login that is given, an account of its own, or a key from the settings.
func (s *surveyor) logIn() {
	s.progress("logging in", 0, 0)
	s.opens = slices.Clone(s.Login)
	if len(s.opens) == 0 {
		s.opens = s.signUp()
	}
	for i := range s.opens {
		s.opens[i].Opens, s.opens[i].As, s.opens[i].Header = true, signedUp, s.opens[i].Header+s.Header
	}
	var answer program.Message
	if last := len(s.opens) - 1; last >= 0 {
		s.opens[last].As = signedIn
		for _, r := range s.opens {
			_, answer = s.put(r)
		}
	}
	headers := s.headers(answer)
	if len(headers) == 0 {
		s.opens = nil
		return
	}
	chosen, needed := s.accepted(headers)
	if !needed {
		s.opens = nil
		return
	}
	s.header += chosen
}

// signUp returns the requests that make an account and log in with it.
func (s *surveyor) signUp() web.Requests {
	logins := s.withPassword(signsIn)
	for _, up := range s.withPassword(signsUp) {
		if signsIn.MatchString(path.Base(up.Path)) {
			continue
		}
		for _, d := range s.drafts(up, up.Path) {
			made, value, answer := s.persist(d, 0)
			if !done(answer.Status) {
				continue
			}
			account, chosen := made, d.slots
			account.Body = ownName.Replace(made.Body)
			for _, in := range logins {
				for _, d := range s.drafts(in, in.Path) {
					d.agree(chosen)
					if login, _, answer := s.persist(d, value); done(answer.Status) && in != up {
						s.provable(made, login, answer.Status)
						login.Body = ownName.Replace(login.Body)
						return web.Requests{account, login}
					}
				}
			}
			if len(s.headers(answer)) > 0 {
				return web.Requests{account}
			}
			break
		}
	}
	return s.usualLogin(logins)
}

// usualLogin tries the account that many services make at their first start.
func (s *surveyor) usualLogin(logins []*routes.Route) web.Requests {
	for _, in := range logins {
		for _, secret := range append([]string{"admin"}, s.Keys...) {
			login := s.drafts(in, in.Path)[0].request()
			login.Body = strings.NewReplacer("$value", "admin", password, secret).Replace(login.Body)
			if answer := s.ask(login, s.value()); done(answer.Status) {
				return web.Requests{login}
			}
		}
	}
	return nil
}

// provable notes that a login proves a sign-up, if the login of a stranger is refused.
func (s *surveyor) provable(up, in web.Request, status int) {
	in.Proves = true
	unknown := []int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusNotFound}
	refusal := s.ask(in, s.value())
	if in.Absent, in.Says = refusal.Status, web.Wording(refusal.Body); !up.Writes() || !strings.Contains(in.Body, "$value") || !slices.Contains(unknown, in.Absent) {
		return
	}
	up.As, up.Key = "signup", "the account $signup_sent"
	in.Body, in.Key = strings.ReplaceAll(in.Body, "$value", "$signup_sent"), up.Key
	s.pairs, s.status[name(&in)] = append(s.pairs, &pair{write: up, read: in}), status
}

var tokenName = regexp.MustCompile(`(?i)^(\w*token|jwt|\w*session_?(id|key)?|api_?key|access|bearer|plaintext)$`)

// headers are the ways in which a client may show who it is, the likeliest first.
func (s *surveyor) headers(answer program.Message) (all []string) {
	var secrets []string
	members := web.Members(answer.Body)
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if (tokenName.MatchString(name) || isJWT(members[name])) && !strings.Contains(strings.ToLower(name), "refresh") && wordy.MatchString(name) {
			secrets = append(secrets, "$"+signedIn+"_"+name)
		}
	}
	if isJWT(strings.Trim(answer.Body, "\" \r\n")) {
		secrets = append(secrets, "$"+signedIn+"_location")
	}
	cookie := ""
	if answer.Get("Set-Cookie") != "" {
		cookie = "Cookie: $" + signedIn + "_cookie\n"
	}
	if answer.Get("Authorization") != "" {
		secrets = append(secrets, "$"+signedIn+"_authorization")
	}
	if !done(answer.Status) {
		secrets, cookie = nil, ""
	}
	if len(secrets) == 0 && cookie != "" {
		all = append(all, cookie)
	}
	places := []string{"Authorization: Bearer ", "Authorization: ", "Authorization: Token "}
	for i := range s.Routes {
		for _, name := range s.Routes[i].Headers {
			if secretHeader.MatchString(name) && !repeatHeader.MatchString(name) && !slices.Contains(places, name+": ") {
				places = append(places, name+": ")
			}
		}
	}
	places = append(places, "X-Auth: ", "X-Auth-Token: ", "X-API-Key: ") // a library may read them
	for _, secret := range append(secrets, s.Keys...) {
		for _, place := range places {
			all = append(all, place+secret+"\n"+cookie)
		}
	}
	return all
}

var secretHeader = regexp.MustCompile(`(?i)key|token|auth|secret|session`)

func isJWT(text string) bool { return strings.HasPrefix(text, "eyJ") && strings.Count(text, ".") == 2 }

// accepted is the header with which a route lets a client in that is denied without it. It is not needed if there is no such route.
func (s *surveyor) accepted(headers []string) (header string, needed bool) {
	const enough = 6 // routes; some are for administrators only
	denied := 0
	for i := 0; i < len(s.Routes) && denied < enough; i++ {
		r := &s.Routes[i]
		if r.Method == http.MethodDelete || harmful.MatchString(r.Path) || signsIn.MatchString(r.Path) {
			continue
		}
		probe := program.Message{Method: cmp.Or(r.Method, http.MethodGet), Path: parameter.ReplaceAllString(r.Path, example), Header: s.Header}
		if !denies(s.send(probe)) {
			continue
		}
		denied++
		for _, header := range headers {
			if probe.Header = s.Header + header; !denies(s.send(s.as.told.Fill(probe))) {
				return header, true
			}
		}
	}
	return headers[0], strings.Contains(headers[0], "$"+signedIn) // a service may deny by any status
}

func denies(answer program.Message) bool {
	return answer.Status == http.StatusUnauthorized || answer.Status == http.StatusForbidden || signsIn.MatchString(answer.Get("Location"))
}
