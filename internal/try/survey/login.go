package survey

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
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
	signUpResponseName = "account"
	loginResponseName  = "login"
)

// perClientValues replaces the value placeholders with an account name or number that is fixed for each client.
var perClientValues = strings.NewReplacer("$value", "tester$client", "$number", "1000$client")

// routesWithPassword returns the routes that take a password and match pattern, shortest path first.
func (s *surveyor) routesWithPassword(pattern *regexp.Regexp) (all []*routes.Route) {
	for i := range s.Routes {
		r := &s.Routes[i]
		takes := slices.ContainsFunc(flattenFields(r.Fields), func(f routes.Field) bool { return isPassword(f.Name) })
		if takes && (r.Method == http.MethodPost || r.Method == "") && !harmfulPath.MatchString(r.Path) && !strings.Contains(r.Path, "{") &&
			(pattern.MatchString(r.Path) || pattern.MatchString(r.Handler)) {
			all = append(all, r)
		}
	}
	slices.SortStableFunc(all, func(a, b *routes.Route) int { return len(a.Path) - len(b.Path) })
	return all
}

// setUpAuthentication looks for a way to authenticate requests. It tries the user's login requests, a new account, the
// default admin account, and API keys from the service's settings.
func (s *surveyor) setUpAuthentication() {
	s.Progress("login", 1, 1)
	s.loginRequests = slices.Clone(s.Login)
	if len(s.loginRequests) == 0 {
		s.loginRequests = s.findSignUpAndLogin()
	}
	for i := range s.loginRequests {
		s.loginRequests[i].Opens, s.loginRequests[i].As, s.loginRequests[i].Header = true, signUpResponseName, s.loginRequests[i].Header+s.Header
	}
	var resp program.Message
	if last := len(s.loginRequests) - 1; last >= 0 {
		s.loginRequests[last].As = loginResponseName
		for _, r := range s.loginRequests {
			_, resp = s.sendWithNewValue(r)
		}
	}
	if headers := s.candidateAuthHeaders(resp); len(headers) > 0 {
		if chosen, needed := s.findAcceptedAuthHeader(headers); needed {
			s.header += chosen
			return
		}
	}
	s.loginRequests = s.loginRequests[:len(s.Login)] // only the user's own
}

// findSignUpAndLogin returns the requests that create an account and log in with it, or else a login as admin.
func (s *surveyor) findSignUpAndLogin() web.Requests {
	logins := s.routesWithPassword(loginPattern)
	for _, up := range s.routesWithPassword(signUpPattern) {
		if loginPattern.MatchString(path.Base(up.Path)) {
			continue
		}
		for _, d := range s.draftsForRoute(up, up.Path) {
			made, value, resp := s.sendDraft(d, 0)
			if !isSuccess(resp.Status) {
				continue
			}
			account, chosen := made, d.fields
			account.Body, s.accountFields = perClientValues.Replace(made.Body), chosen
			for _, in := range logins {
				for _, d := range s.draftsForRoute(in, in.Path) {
					d.copyValues(chosen)
					if login, _, resp := s.sendDraft(d, value); isSuccess(resp.Status) && in != up {
						s.pairSignUpWithLogin(made, login, resp.Status)
						login.Body = perClientValues.Replace(login.Body)
						return web.Requests{account, login}
					}
				}
			}
			if len(s.candidateAuthHeaders(resp)) > 0 {
				return web.Requests{account}
			}
			break
		}
	}
	return s.findAdminLogin(logins)
}

// findAdminLogin tries the accounts that many services create at their first start.
func (s *surveyor) findAdminLogin(logins []*routes.Route) web.Requests {
	for _, in := range logins {
		for _, account := range fallback.AdminLogins(s.Header, s.Keys, s.Passwords, s.Tables) {
			password := account.Password
			if quoted := strconv.Quote(password); in.Body == routes.JSON {
				password = quoted[1 : len(quoted)-1]
			} else if in.Body == routes.Form {
				password = url.QueryEscape(password)
			}
			login := s.draftInStyle(in, in.Path, allFields).toRequest()
			login.Body = strings.NewReplacer("$value@example.com", account.Email, "$value", account.User, testPassword, password).Replace(login.Body)
			if isSuccess(s.sendWithValue(login, s.newValue()).Status) {
				return web.Requests{login}
			}
		}
	}
	return nil
}

// pairSignUpWithLogin treats a sign-up as a write, and a successful login to that account as the read that confirms it.
// It does so only if the service rejects the login of an unknown user.
func (s *surveyor) pairSignUpWithLogin(signUp, login web.Request, status int) {
	login.Proves = true
	unknown := []int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusNotFound}
	rejection := s.sendWithValue(login, s.newValue())
	if login.Absent, login.Says = rejection.Status, web.Wording(rejection.Body); !signUp.Writes() || !strings.Contains(login.Body, "$value") || !slices.Contains(unknown, login.Absent) {
		return
	}
	signUp.As, signUp.Key = "signup", "the account $signup_sent"
	login.Body, login.Key = strings.ReplaceAll(login.Body, "$value", "$signup_sent"), signUp.Key
	s.pairs, s.status[requestKey(&login)] = append(s.pairs, &writeReadPair{write: signUp, read: login}), status
}

var tokenName = regexp.MustCompile(`(?i)^(\w*token|jwt|\w*session_?(id|key)?|api_?key|access|bearer|plaintext)$`)

// candidateAuthHeaders returns candidate headers for authenticating a client, most likely first.
func (s *surveyor) candidateAuthHeaders(resp program.Message) (all []string) {
	var secrets []string
	members := web.Members(resp.Body)
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if (tokenName.MatchString(name) || isJWT(members[name])) && !strings.Contains(strings.ToLower(name), "refresh") && identifierPattern.MatchString(name) {
			secrets = append(secrets, "$"+loginResponseName+"_"+name)
		}
	}
	if isJWT(strings.Trim(resp.Body, "\" \r\n")) {
		secrets = append(secrets, "$"+loginResponseName+"_location")
	}
	cookie := ""
	if resp.Get("Set-Cookie") != "" {
		cookie = "Cookie: $" + loginResponseName + "_cookie\n"
	}
	if resp.Get("Authorization") != "" {
		secrets = append(secrets, "$"+loginResponseName+"_authorization")
	}
	if !isSuccess(resp.Status) {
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
	places = append(places, "X-Auth: ", "X-Auth-Token: ", "X-API-Key: ") // middleware from a library may read these
	for _, secret := range append(secrets, s.Keys...) {
		for _, place := range places {
			all = append(all, place+secret+"\n"+cookie)
		}
	}
	return all
}

var secretHeader = regexp.MustCompile(`(?i)key|token|auth|secret|session`)

func isJWT(text string) bool { return strings.HasPrefix(text, "eyJ") && strings.Count(text, ".") == 2 }

// findAcceptedAuthHeader returns the first of headers that makes a route accept a request that it denies without
// authentication. If there is no such route, it returns headers[0], and needed is true only if that header holds a
// token from a login.
func (s *surveyor) findAcceptedAuthHeader(headers []string) (header string, needed bool) {
	const enough = 6 // routes to try, since some accept only administrators
	denied := 0
	for i := 0; i < len(s.Routes) && denied < enough; i++ {
		r := &s.Routes[i]
		if r.Method == http.MethodDelete || harmfulPath.MatchString(r.Path) || loginPattern.MatchString(r.Path) {
			continue
		}
		probe := program.Message{Method: cmp.Or(r.Method, http.MethodGet), Path: pathParameter.ReplaceAllString(r.Path, defaultParameterValue), Header: s.Header}
		if !isAccessDenied(s.send(probe)) {
			continue
		}
		denied++
		for _, header := range headers {
			if probe.Header = s.Header + header; !isAccessDenied(s.send(s.client.vars.Fill(probe))) {
				return header, true
			}
		}
	}
	return headers[0], strings.Contains(headers[0], "$"+loginResponseName) // a service may deny access with any status
}

func isAccessDenied(resp program.Message) bool {
	return resp.Status == http.StatusUnauthorized || resp.Status == http.StatusForbidden || loginPattern.MatchString(resp.Get("Location"))
}
