// Command generated has the shapes of code that oapi-codegen writes, and operations of huma.
package main

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humachi"
	"github.com/go-chi/chi/v5"
	"github.com/oapi-codegen/runtime"
)

type Pet struct {
	Name string  `json:"name" minLength:"2"`
	Tag  *string `json:"tag,omitempty"`
}

type AddPetJSONRequestBody = Pet

type ServerInterface interface {
	AddPet(w http.ResponseWriter, r *http.Request)
	FindPets(w http.ResponseWriter, r *http.Request, limit *int)
}

type ServerInterfaceWrapper struct {
	Handler     ServerInterface
	Middlewares []func(http.Handler) http.Handler
}

func (siw *ServerInterfaceWrapper) AddPet(w http.ResponseWriter, r *http.Request) {
	handler := http.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { siw.Handler.AddPet(w, r) }))
	for _, middleware := range siw.Middlewares {
		handler = middleware(handler)
	}
	handler.ServeHTTP(w, r)
}

func (siw *ServerInterfaceWrapper) FindPets(w http.ResponseWriter, r *http.Request) {
	var limit *int
	runtime.BindQueryParameter("form", true, true, "limit", r.URL.Query(), &limit)
	siw.Handler.FindPets(w, r, limit)
}

type Options struct {
	BaseURL    string
	BaseRouter *http.ServeMux
}

func HandlerWithOptions(si ServerInterface, options Options) http.Handler {
	m := options.BaseRouter
	if m == nil {
		m = http.NewServeMux()
	}
	wrapper := ServerInterfaceWrapper{Handler: si}
	m.HandleFunc("POST "+options.BaseURL+"/pets", wrapper.AddPet)
	m.HandleFunc("GET "+options.BaseURL+"/pets", wrapper.FindPets)
	return m
}

type Unimplemented struct{}

func (Unimplemented) AddPet(http.ResponseWriter, *http.Request)         {}
func (Unimplemented) FindPets(http.ResponseWriter, *http.Request, *int) {}

type Store struct{}

func (*Store) AddPet(w http.ResponseWriter, r *http.Request) {
	var body AddPetJSONRequestBody
	json.NewDecoder(r.Body).Decode(&body)
}

func (*Store) FindPets(http.ResponseWriter, *http.Request, *int) {}

type input struct {
	ID   string `path:"id"`
	Dry  bool   `query:"dry"`
	Key  string `header:"Idempotency-Key"`
	Body Pet
}

func put(context.Context, *input) (*struct{}, error) { return nil, nil }

func main() {
	HandlerWithOptions(&Store{}, Options{BaseURL: "/v1"})
	HandlerWithOptions(&Store{}, Options{})
	chi.NewRouter().Route("/huma", func(r chi.Router) {
		api := humachi.New(r, huma.DefaultConfig("Pets", "1"))
		huma.Register(api, huma.Operation{Method: http.MethodPut, Path: "/pets/{id}"}, put)
		huma.Post(huma.NewGroup(api, "/v2"), "/pets/{id}", put)
	})
}
