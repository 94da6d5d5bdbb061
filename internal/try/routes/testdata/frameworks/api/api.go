// Package api registers its routes on a group that it is given.
package api

import "github.com/gin-gonic/gin"

const base = "/users"

type User struct {
	Name string `json:"name" binding:"required"`
}

type Registrar interface{ Register(*gin.RouterGroup) }

type UserHandler struct{}

func New() Registrar { return &UserHandler{} }

func (h *UserHandler) Register(g *gin.RouterGroup) {
	g.POST(base+"/login", h.Login)
	g = g.Group(base, signedIn())
	g.GET("", h.List)
}

func signedIn() gin.HandlerFunc {
	return func(c *gin.Context) { c.GetHeader("Authorization") }
}

func (h *UserHandler) Login(c *gin.Context) {
	var u User
	c.ShouldBindJSON(&u)
}

func (h *UserHandler) List(c *gin.Context) {
	var q struct {
		Size int `form:"page_size" binding:"max=50"`
	}
	c.ShouldBindQuery(&q)
}
