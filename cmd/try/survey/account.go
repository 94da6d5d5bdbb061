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
	signUpPattern = regexp.MustCompile(`(?i)regist|sign.?up|setup|install|(users?|accounts?|customers?|members?)(/create|/new)?/?$`)
	loginPattern  = regexp.MustCompile(`(?i)log.?in|sign.?in|session|token|authenticat|auth/?$`)
	// harmfulPath matches routes that would end the session or stop the service.
	harmfulPath = regexp.MustCompile(`(?i)log.?out|sign.?out|password|refresh|revoke|shutdown|restart|reset|2fa|mfa|totp|/(raft|cluster)/|^/(join|leave)$`)
)

// The names under which the sign-up and login responses are saved (see web.Request.As).
const (
	signedUp = "account"
	signedIn = "login"
)

// perClientValues replaces the value placeholders with an account name or number that is fixed for each client.
var perClientValues = strings.NewReplacer("$value", "tester$client", "$number", "1000$client")

// withPassword returns the routes that take a password and match pattern, shortest path first.
func (s *surveyor) withPassword(pattern *regexp.Regexp) (all []*routes.Route) {
	for i := range s.Routes {
		r := &s.Routes[i]
		takes := slices.ContainsFunc(flatten(r.Fields), func(f routes.Field) bool { return isPassword(f.Name) })
		if takes && (r.Method == http.MethodPost || r.Method == "") && !harmfulPath.MatchString(r.Path) && !strings.Contains(r.Path, "{") &&
			(pattern.MatchString(r.Path) || pattern.MatchString(r.Handler)) {
			all = append(all, r)
		}
	}
	slices.SortStableFunc(all, func(a, b *routes.Route) int { return len(a.Path) - len(b.Path) })
	return all
}

// logIn looks for a way to authenticate: the user's login requests, a new account, or a key from the settings.
func (s *surveyor) logIn() {
	s.progress("logging in", 0, 0)
	s.loginRequests = slices.Clone(s.Login)
	if len(s.loginRequests) == 0 {
		s.loginRequests = s.signUp()
	}
	for i := range s.loginRequests {
		s.loginRequests[i].Opens, s.loginRequests[i].As, s.loginRequests[i].Header = true, signedUp, s.loginRequests[i].Header+s.Header
	}
	var resp program.Message
	if last := len(s.loginRequests) - 1; last >= 0 {
		s.loginRequests[last].As = signedIn
		for _, r := range s.loginRequests {
			_, resp = s.put(r)
		}
	}
	headers := s.authHeaders(resp)
	if len(headers) == 0 {
		s.loginRequests = nil
		return
	}
	chosen, needed := s.accepted(headers)
	if !needed {
		s.loginRequests = nil
		return
	}
	s.header += chosen
}

// signUp returns the requests that create an account and log in with it.
func (s *surveyor) signUp() web.Requests {
	logins := s.withPassword(loginPattern)
	for _, up := range s.withPassword(signUpPattern) {
		if loginPattern.MatchString(path.Base(up.Path)) {
			continue
		}
		for _, d := range s.drafts(up, up.Path) {
			made, value, resp := s.sendDraft(d, 0)
			if !succeeded(resp.Status) {
				continue
			}
			account, chosen := made, d.fields
			account.Body = perClientValues.Replace(made.Body)
			for _, in := range logins {
				for _, d := range s.drafts(in, in.Path) {
					d.copyValues(chosen)
					if login, _, resp := s.sendDraft(d, value); succeeded(resp.Status) && in != up {
						s.pairSignUpWithLogin(made, login, resp.Status)
						login.Body = perClientValues.Replace(login.Body)
						return web.Requests{account, login}
					}
				}
			}
			if len(s.authHeaders(resp)) > 0 {
				return web.Requests{account}
			}
			break
		}
	}
	return s.defaultLogin(logins)
}

// defaultLogin tries the admin account that many services create at their first start.
func (s *surveyor) defaultLogin(logins []*routes.Route) web.Requests {
	for _, in := range logins {
		for _, secret := range append([]string{"admin"}, s.Keys...) {
			login := s.drafts(in, in.Path)[0].request()
			login.Body = strings.NewReplacer("$value", "admin", password, secret).Replace(login.Body)
			if resp := s.do(login, s.newValue()); succeeded(resp.Status) {
				return web.Requests{login}
			}
		}
	}
	return nil
}

// pairSignUpWithLogin adds a pair in which the sign-up is the write and a successful login is the read, provided that
// the service rejects the login of an unknown user.
func (s *surveyor) pairSignUpWithLogin(up, in web.Request, status int) {
	in.Proves = true
	unknown := []int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusNotFound}
	rejection := s.do(in, s.newValue())
	if in.Absent, in.Says = rejection.Status, web.Wording(rejection.Body); !up.Writes() || !strings.Contains(in.Body, "$value") || !slices.Contains(unknown, in.Absent) {
		return
	}
	up.As, up.Key = "signup", "the account $signup_sent"
	in.Body, in.Key = strings.ReplaceAll(in.Body, "$value", "$signup_sent"), up.Key
	s.pairs, s.status[requestKey(&in)] = append(s.pairs, &pair{write: up, read: in}), status
}

var tokenName = regexp.MustCompile(`(?i)^(\w*token|jwt|\w*session_?(id|key)?|api_?key|access|bearer|plaintext)$`)

// authHeaders returns candidate headers for authenticating a client, most likely first.
func (s *surveyor) authHeaders(resp program.Message) (all []string) {
	var secrets []string
	members := web.Members(resp.Body)
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if (tokenName.MatchString(name) || isJWT(members[name])) && !strings.Contains(strings.ToLower(name), "refresh") && identifierPattern.MatchString(name) {
			secrets = append(secrets, "$"+signedIn+"_"+name)
		}
	}
	if isJWT(strings.Trim(resp.Body, "\" \r\n")) {
		secrets = append(secrets, "$"+signedIn+"_location")
	}
	cookie := ""
	if resp.Get("Set-Cookie") != "" {
		cookie = "Cookie: $" + signedIn + "_cookie\n"
	}
	if resp.Get("Authorization") != "" {
		secrets = append(secrets, "$"+signedIn+"_authorization")
	}
	if !succeeded(resp.Status) {
		secrets, cookie = nil, ""
	}
	if len(secrets) == 0 && cookie != "" {
		all = append(all, cookie)
	}
	places := []string{"Authorization: Bearer ", "Authorization: ", "Authorization: Token "}
	for i := range s.Routes {
		for _, name := range s.Routes[i].Headers {
			if secretHeader.MatchString(name) && !idempotencyHeader.MatchString(name) && !slices.Contains(places, name+": ") {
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

// accepted returns the first of headers with which a route accepts a request that it denies without one. If there is
// no such route, it returns the first header, which counts as needed only if it comes from a login.
func (s *surveyor) accepted(headers []string) (header string, needed bool) {
	const enough = 6 // routes; some are for administrators only
	denied := 0
	for i := 0; i < len(s.Routes) && denied < enough; i++ {
		r := &s.Routes[i]
		if r.Method == http.MethodDelete || harmfulPath.MatchString(r.Path) || loginPattern.MatchString(r.Path) {
			continue
		}
		probe := program.Message{Method: cmp.Or(r.Method, http.MethodGet), Path: parameter.ReplaceAllString(r.Path, example), Header: s.Header}
		if !denies(s.send(probe)) {
			continue
		}
		denied++
		for _, header := range headers {
			if probe.Header = s.Header + header; !denies(s.send(s.client.vars.Fill(probe))) {
				return header, true
			}
		}
	}
	return headers[0], strings.Contains(headers[0], "$"+signedIn) // a service may deny access with any status
}

func denies(resp program.Message) bool {
	return resp.Status == http.StatusUnauthorized || resp.Status == http.StatusForbidden || loginPattern.MatchString(resp.Get("Location"))
}
