package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/transport"
)

// sessionCookie holds a session's token. Browsers take a cookie of that prefix only over TLS and from this host itself,
// and scripts cannot read it.
const sessionCookie = "__Host-assay"

// identifyRequest is identify for HTTP, where a session cookie also counts.
func (a *authenticator) identifyRequest(r *http.Request) (access.Principal, context.Context, error) {
	authorization := r.Header.Get("Authorization")
	// Browsers send cookies to every port of a host, so a port without login ignores them.
	if cookie, err := r.Cookie(sessionCookie); err == nil && authorization == "" && r.TLS != nil {
		return a.credentials.IdentifySession(r.Context(), cookie.Value)
	}
	return a.identify(a.identifyConn(r), authorization)
}

// routeSessions adds login, logout and the caller's identity.
func (a *authenticator) routeSessions(mux *router) {
	mux.HandleFunc("POST /v1/login", a.handleLogin)
	mux.HandleFunc("POST /v1/logout", func(w http.ResponseWriter, r *http.Request) {
		if cookie, err := r.Cookie(sessionCookie); err == nil {
			a.credentials.LogOut(r.Context(), cookie.Value)
		}
		setSessionCookie(w, "", -1)
		// Not "storage": it holds dispositions that are still to be sent.
		w.Header().Set("Clear-Site-Data", `"cache"`) // images are cached for a year, and a station is shared
		w.WriteHeader(http.StatusNoContent)
	})
	mux.HandleFunc("GET /v1/me", func(w http.ResponseWriter, r *http.Request) {
		transport.WriteJSON(w, http.StatusOK, newIdentityResponse(access.Caller(r.Context())))
	})
}

func (a *authenticator) handleLogin(w http.ResponseWriter, r *http.Request) {
	var login struct{ Name, Password string }
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 16<<10)).Decode(&login); err != nil {
		a.errs.WriteHTTP(
			w,
			r,
			fmt.Errorf("%w: the body is not a JSON object with name and password", inspection.ErrInvalid),
		)
		return
	}
	token, who, err := a.credentials.LogIn(r.Context(), stripPort(r.RemoteAddr), login.Name, login.Password)
	if err != nil {
		a.errs.WriteHTTP(w, r, err)
		return
	}
	setSessionCookie(w, token, 0)
	w.Header().Set("Clear-Site-Data", `"cache"`) // the previous user may not have logged out, and may see other lines
	transport.WriteJSON(w, http.StatusOK, newIdentityResponse(who))
}

// setSessionCookie sets the session cookie. A negative maxAge deletes it.
func setSessionCookie(w http.ResponseWriter, token string, maxAge int) {
	http.SetCookie(w, &http.Cookie{
		Name:     sessionCookie,
		Value:    token,
		Path:     "/",
		MaxAge:   maxAge,
		Secure:   true,
		HttpOnly: true,
		SameSite: http.SameSiteStrictMode,
	})
}

// identityResponse is the body of GET /v1/me. A local caller has the role local and no name.
type identityResponse struct {
	Name  string      `json:"name"`
	Role  access.Role `json:"role"`
	Lines []string    `json:"lines"`
}

func newIdentityResponse(who access.Principal) identityResponse {
	return identityResponse{who.Name, who.Role, append([]string{}, who.Lines...)}
}
