// Command frameworks uses the usual routers, none of which is downloaded.
package main

import (
	"encoding/json"
	"net/http"

	"example.com/shop/frameworks/api"
	"example.com/unheard/web"
	"github.com/gin-gonic/gin"
	"github.com/go-chi/chi/v5"
	"github.com/go-chi/render"
	"github.com/gofiber/fiber/v2"
	"github.com/gorilla/mux"
	"github.com/julienschmidt/httprouter"
	"github.com/labstack/echo/v4"
	"github.com/redis/go-redis/v9"
	"github.com/spf13/cobra"
)

type app struct {
	*gin.Engine
	v1    *gin.RouterGroup
	users api.Registrar
}

var command = &cobra.Command{Run: func(*cobra.Command, []string) {
	a := &app{Engine: gin.New(), users: api.New()}
	a.v1 = a.Group("/gin").Group("v1")
	a.users.Register(a.v1)
	a.GET("/gin/files/*path", func(c *gin.Context) { c.Header("X-Total", c.DefaultQuery("page", "1")) })
	a.Static("/assets", "./assets")
	redis.NewClient(nil).Get("/key", "x")
	withEcho()
	withFiber()
	withChi()
	withGorilla()
	withOthers()
}}

func main() { command.Execute() }

func withEcho() {
	e := echo.New()
	e.Group("/echo").POST("/users", func(c echo.Context) error { return c.Bind(new(api.User)) }, tenant)
}

func tenant(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		c.Set("tenant", c.Request().Header.Get("X-Tenant"))
		return next(c)
	}
}

func withFiber() {
	outer, inner := fiber.New(), fiber.New()
	inner.Put("/users/:id<int>", func(c *fiber.Ctx) error {
		var u api.User
		c.Get("X-User-ID")
		return c.BodyParser(&u)
	})
	outer.Mount("/fiber", inner)
}

func withChi() {
	r := chi.NewRouter()
	r.Route("/chi", func(r chi.Router) {
		r.Mount("/users", users())
	})
}

func users() http.Handler {
	r := chi.NewRouter()
	r.With(signedIn).Post("/", func(w http.ResponseWriter, r *http.Request) { render.Decode(r, &api.User{}) })
	r.Get("/{id:[0-9]{1,9}}", show)
	return r
}

func signedIn(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.BasicAuth()
		next.ServeHTTP(w, r)
	})
}

func show(w http.ResponseWriter, r *http.Request) {}

func withGorilla() {
	r := mux.NewRouter().PathPrefix("/gorilla").Subrouter()
	r.HandleFunc("/users/{id}", show).Methods("GET", "OPTIONS")
	r.Methods(http.MethodDelete).Path("/users/{id}").HandlerFunc(show)
	r.Use(signedIn)
}

func withOthers() {
	httprouter.New().POST("/httprouter/:group", func(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
		var all []api.User
		json.NewDecoder(r.Body).Decode(&all)
	})
	w := web.New().Group("/unheard")
	w.Post("/users/<id>", func(c *web.Context) error { return c.Read(&api.User{}) })
	w.Patch("/users/<id>", web.Proxy())
}
