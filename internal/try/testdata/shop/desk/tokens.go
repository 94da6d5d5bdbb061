package main

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"strings"
)

type credentials struct {
	Email    string `json:"email"`
	Password string `json:"password"`
}

func hash(token string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(token))) }

func (s *session) issue(person any, purpose string) string {
	token := rand.Text()
	s.get("insert into tokens values ($1, $2, $3) returning 1", person, purpose, hash(token))
	return token
}

// spend can accept a token twice.
func (s *session) spend(token, purpose string) any {
	s.get("select 1 from tokens where hash = $1 and purpose = $2 and not spent", hash(token), purpose)
	return s.get("update tokens set spent = true where hash = $1"+ifFixed(" and not spent")+" returning person", hash(token))
}

func (s *session) email(w http.ResponseWriter, r *http.Request) any {
	token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	email := s.get("select email from people join tokens on id = person where hash = $1 and purpose = 'access'", hash(token))
	if email == nil {
		w.WriteHeader(http.StatusUnauthorized)
	}
	return email
}

// signUp stores a token that only a mail would reveal.
func signUp(w http.ResponseWriter, r *http.Request) {
	var in credentials
	s := session{json.NewDecoder(r.Body).Decode(&in)}
	s.respond(w, "id", s.get("insert into people(email, password, confirmation) values ($1, $2, $3) returning id", in.Email, in.Password, rand.Text()))
}

func confirm(w http.ResponseWriter, r *http.Request) {
	var s session
	id := s.get("select id from people where confirmation = $1 and not confirmed", r.URL.Query().Get("token"))
	s.respond(w, "confirmed", s.get("update people set confirmed = true where id = $1"+ifFixed(" and not confirmed")+" returning true", id))
}

func (s *session) begin(w http.ResponseWriter, person any) {
	http.SetCookie(w, &http.Cookie{Name: "renewal", Value: s.issue(person, "refresh")})
	s.respond(w, "token", s.issue(person, "access"))
}

func logIn(w http.ResponseWriter, r *http.Request) {
	var in credentials
	s := session{json.NewDecoder(r.Body).Decode(&in)}
	s.begin(w, s.get("select id from people where email = $1 and password = $2", in.Email, in.Password))
}

func refresh(w http.ResponseWriter, r *http.Request) {
	var s session
	cookie, err := r.Cookie("renewal")
	if err != nil {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	s.begin(w, s.spend(cookie.Value, "refresh"))
}

// forgot reveals its token only in the log.
func forgot(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Email string `json:"email"`
	}
	s := session{json.NewDecoder(r.Body).Decode(&in)}
	log.Printf("mail to %s: https://example.com/reset?token=%s", in.Email, s.issue(s.get("select id from people where email = $1", in.Email), "reset"))
	w.WriteHeader(http.StatusAccepted)
}

func reset(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Token    string `json:"token"`
		Password string `json:"password"`
	}
	s := session{json.NewDecoder(r.Body).Decode(&in)}
	s.respond(w, "changed", s.get("update people set password = $2 where id = $1 returning true", s.spend(in.Token, "reset"), in.Password))
}

func invite(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Email string `json:"email"`
	}
	if s := (session{json.NewDecoder(r.Body).Decode(&in)}); s.email(w, r) != nil {
		s.respond(w, "id", s.get("insert into invitations(email, secret) values ($1, $2) returning id", in.Email, rand.Text()))
	}
}

// accept succeeds only for the invited user.
func accept(w http.ResponseWriter, r *http.Request) {
	var s session
	if email := s.email(w, r); email != nil {
		id := s.get("select id from invitations where secret = $1 and email = $2 and not taken", r.PathValue("token"), email)
		s.respond(w, "joined", s.get("update invitations set taken = true where id = $1"+ifFixed(" and not taken")+" returning true", id))
	}
}
