package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/assay-vision/assay/access"
	"github.com/assay-vision/assay/inspection"
)

// sessionCookie holds a session's token. Browsers take a cookie of that prefix only over TLS and from this host itself,
// and scripts cannot read it.
const sessionCookie = "__Host-assay"

// identifyRequest returns who asks, by his key, his session or his connection, and a context that ends when he may no
// longer.
func (s *Server) identifyRequest(r *http.Request) (access.Principal, context.Context, error) {
	authorization := r.Header.Get("Authorization")
	// Browsers send cookies to every port of a host: where nobody has to log in, one of another node says nothing.
	if cookie, err := r.Cookie(sessionCookie); err == nil && authorization == "" && r.TLS != nil {
		return s.deps.Access.Session(cookie.Value)
	}
	return s.identify(s.visitorOf(r), authorization)
}

// routePeople lets people log in and out, and hear who they are.
func (s *Server) routePeople(mux *router) {
	mux.HandleFunc("POST /v1/login", s.handleLogin)
	mux.HandleFunc("POST /v1/logout", func(w http.ResponseWriter, r *http.Request) {
		if cookie, err := r.Cookie(sessionCookie); err == nil {
			s.deps.Access.LogOut(cookie.Value)
		}
		setSession(w, "", -1)
		// Not "storage": it holds dispositions that are still to be sent.
		w.Header().Set("Clear-Site-Data", `"cache"`) // pictures are kept for a year, and a station is shared
		w.WriteHeader(http.StatusNoContent)
	})
	mux.HandleFunc("GET /v1/me", func(w http.ResponseWriter, r *http.Request) {
		writeJSON(w, http.StatusOK, me(access.Caller(r.Context())))
	})
}

func (s *Server) handleLogin(w http.ResponseWriter, r *http.Request) {
	var given struct{ Name, Password string }
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 16<<10)).Decode(&given); err != nil {
		s.failHTTP(w, r, fmt.Errorf("%w: the body is no JSON object with name and password", inspection.ErrInvalid))
		return
	}
	token, who, err := s.deps.Access.LogIn(r.Context(), hostOf(r.RemoteAddr), given.Name, given.Password)
	if err != nil {
		s.failHTTP(w, r, err)
		return
	}
	setSession(w, token, 0)
	w.Header().Set("Clear-Site-Data", `"cache"`) // the previous user may not have logged out, and may see other lines
	writeJSON(w, http.StatusOK, me(who))
}

// setSession gives a browser a token until it is closed, or with a negative maxAge takes it away.
func setSession(w http.ResponseWriter, token string, maxAge int) {
	http.SetCookie(w, &http.Cookie{Name: sessionCookie, Value: token, Path: "/", MaxAge: maxAge, Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode})
}

// person is how somebody hears who he is. A person at the node's own machine has the role local and no name.
type person struct {
	Name  string      `json:"name"`
	Role  access.Role `json:"role"`
	Lines []string    `json:"lines"`
}

func me(who access.Principal) person { return person{who.Name, who.Role, orEmpty(who.Lines)} }
