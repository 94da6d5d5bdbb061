// Command bodies reads its requests in many ways.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/mail"
	"strconv"
	"strings"
	"time"

	validation "github.com/go-ozzo/ozzo-validation/v4"
	"github.com/go-ozzo/ozzo-validation/v4/is"
	"github.com/google/uuid"
)

type role string

const (
	reader role = "reader"
	writer role = "writer"
)

type stamped struct {
	At time.Time `json:"at"`
}

type minutes int

func (m *minutes) UnmarshalJSON(data []byte) error {
	text, _ := strconv.Unquote(string(data))
	if parts := strings.Split(text, " "); parts[1] != "mins" {
		return errors.New("no unit")
	}
	return nil
}

type tagged struct {
	stamped
	ID       uuid.UUID `json:"id"`
	Email    string    `json:"email" validate:"required,email"`
	Password string    `json:"password" validate:"min=8,max=72"`
	Again    string    `json:"again" validate:"eqfield=Password"`
	Size     string    `json:"size" validate:"oneof=s 'x l'"`
	Tags     []string  `json:"tags" validate:"max=3,dive,alpha"`
	Role     role      `json:"role"`
	Length   minutes   `json:"length"`
	Parent   *tagged   `json:"parent"`
	Hidden   string    `json:"-"`
	Plain    float64
	private  bool
}

type checked struct {
	Name, Mail, Day, Kind, Title string
	Count                        int
}

func (c checked) validate() error {
	if strings.TrimSpace(c.Name) == "" || len(c.Name) > 20 {
		return errors.New("bad name")
	}
	if c.Kind != "in" && c.Kind != "out" {
		return errors.New("bad kind")
	}
	if c.Count <= 0 {
		return errors.New("bad count")
	}
	if c.Title == "" || c.Title == "secret" {
		c.Title = "none"
	}
	mail.ParseAddress(c.Mail)
	_, err := time.Parse(time.DateOnly, c.Day)
	return err
}

type small struct {
	Link string `json:"link"`
}

func readJSON(w http.ResponseWriter, r *http.Request, into any) error {
	r.Body = http.MaxBytesReader(w, r.Body, 1<<20)
	data, _ := io.ReadAll(r.Body)
	return json.Unmarshal(data, into)
}

func decode[T any](r *http.Request) (T, error) {
	var v T
	if err := json.NewDecoder(r.Body).Decode(&v); err != nil {
		return v, err
	}
	return v, nil
}

func adapt[In any](f func(context.Context, In) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		in, _ := decode[In](r)
		f(r.Context(), in)
	}
}

func shorten(_ context.Context, s small) error {
	return validation.ValidateStruct(&s, validation.Field(&s.Link, validation.Required, validation.Length(5, 99), is.URL))
}

type failing func(http.ResponseWriter, *http.Request) error

func (f failing) ServeHTTP(w http.ResponseWriter, r *http.Request) { f(w, r) }

func check(w http.ResponseWriter, r *http.Request) error {
	c, _ := decode[checked](r)
	return c.validate()
}

func main() {
	http.HandleFunc("POST /tagged", func(w http.ResponseWriter, r *http.Request) { readJSON(w, r, &tagged{}) })
	http.Handle("POST /checked", failing(check))
	http.HandleFunc("POST /generic", adapt(shorten))
	http.HandleFunc("POST /keys", func(w http.ResponseWriter, r *http.Request) {
		m := map[string]string{}
		readJSON(w, r, &m)
		io.WriteString(w, m["key"]+m["value"])
	})
	http.HandleFunc("POST /upload", func(w http.ResponseWriter, r *http.Request) {
		r.FormFile("picture")
		r.FormValue("caption")
	})
	http.HandleFunc("POST /buffer", func(w http.ResponseWriter, r *http.Request) {
		var b bytes.Buffer
		b.ReadFrom(r.Body)
		json.Unmarshal(b.Bytes(), new(small))
	})
	kept := map[string][]byte{}
	http.HandleFunc("PUT /kept/", func(w http.ResponseWriter, r *http.Request) { kept[r.URL.Path], _ = io.ReadAll(r.Body) })
	http.HandleFunc("HEAD /kept", func(http.ResponseWriter, *http.Request) {})
	http.HandleFunc("POST /nothing", func(w http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) })
}
