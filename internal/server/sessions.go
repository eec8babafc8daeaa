package server

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"net/http"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/transport"
)

// sessionCookie returns the name of the cookie with a session's token. Browsers accept the prefix __Host- only over
// TLS and from this host itself. They send cookies to every port of a host, so a loopback port without TLS has a cookie
// of its own.
func sessionCookie(r *http.Request) string {
	if r.TLS != nil {
		return "__Host-assay"
	}
	_, port, _ := net.SplitHostPort(r.Host) // empty for the default port
	return "assay-session-" + port
}

// identifyRequest is identify for HTTP, where a session cookie or the user of a trusted proxy also counts.
func (a *authenticator) identifyRequest(r *http.Request) (access.Principal, context.Context, error) {
	// It comes first, because a proxy passes on the Authorization header that was meant for itself.
	if s, ok := r.Context().Value(signOnKey{}).(signOn); ok {
		return s.who, context.Background(), s.err // only the proxy can end a sign-on
	}
	authorization := r.Header.Get("Authorization")
	if cookie, err := r.Cookie(sessionCookie(r)); err == nil && authorization == "" {
		who, valid, err := a.credentials.IdentifySession(r.Context(), cookie.Value)
		if err == nil || r.TLS != nil { // where no login is required, an ended session leaves a local caller
			return who, valid, err
		}
	}
	return a.identify(a.identifyConn(r), authorization)
}

// routeSessions adds login, logout, the change of a password, and the caller's identity.
func (a *authenticator) routeSessions(mux *router) {
	mux.HandleFunc("POST /v1/login", a.handleLogin)
	mux.HandleFunc("POST /v1/logout", func(w http.ResponseWriter, r *http.Request) {
		if cookie, err := r.Cookie(sessionCookie(r)); err == nil {
			a.credentials.LogOut(r.Context(), cookie.Value)
			// Anybody may call this, with any cookie. Only a caller whom the cookie has identified had a session.
			who := access.Caller(r.Context())
			if who.Name != "" && !who.IsSSO() && r.Header.Get("Authorization") == "" {
				a.audit.Record(r.Context(), inspection.AuditEntry{Action: "session.logout", Subject: who.Name})
			}
		}
		setSessionCookie(w, r, "", -1)
		// Not "storage": it holds dispositions that are still to be sent.
		w.Header().Set("Clear-Site-Data", `"cache"`) // images are cached for a year, and a station is shared
		w.WriteHeader(http.StatusNoContent)
	})
	mux.HandleFunc("POST /v1/password", a.handlePassword)
	mux.HandleFunc("GET /v1/me", a.handleIdentity)
}

// userCookie holds a digest of the last user that a proxy has signed on in this browser. It grants nothing.
const userCookie = "assay-user"

func (a *authenticator) handleIdentity(w http.ResponseWriter, r *http.Request) {
	who := access.Caller(r.Context())
	identity := newIdentityResponse(who)
	if who.IsSSO() {
		identity.SSO = true
		identity.LogoutURL = a.proxy.LogoutURL
		// No login at the node clears the images that the previous user has cached.
		user := fmt.Sprintf("%x", sha256.Sum256([]byte(rightsOf(who))))
		if cookie, err := r.Cookie(userCookie); err != nil || cookie.Value != user {
			http.SetCookie(w, &http.Cookie{Name: userCookie, Value: user, Secure: true, HttpOnly: true})
			w.Header().Set("Clear-Site-Data", `"cache"`)
		}
	}
	transport.WriteJSON(w, http.StatusOK, identity)
}

// handlePassword changes a password. That ends all sessions of the account, so a caller who had one gets a new one.
func (a *authenticator) handlePassword(w http.ResponseWriter, r *http.Request) {
	var change struct{ Name, OldPassword, NewPassword string }
	from := stripPort(r.RemoteAddr)
	err := readLogin(w, r, &change, "name, oldPassword and newPassword")
	if err == nil {
		err = a.credentials.ChangePassword(r.Context(), from, change.Name, change.OldPassword, change.NewPassword)
	}
	if err != nil {
		a.errs.WriteHTTP(w, r, err)
		return
	}
	if _, err := r.Cookie(sessionCookie(r)); err == nil && access.Caller(r.Context()).Name == change.Name {
		ctx := context.WithoutCancel(r.Context()) // it has ended with the old session
		// After a failure the password is changed all the same, and the page asks for it.
		if token, _, err := a.credentials.LogIn(ctx, from, change.Name, change.NewPassword); err == nil {
			setSessionCookie(w, r, token, 0)
		}
	}
	transport.WriteJSON(w, http.StatusOK, struct{}{})
}

// readLogin reads the small body of a caller who has no credential yet.
func readLogin(w http.ResponseWriter, r *http.Request, body any, fields string) error {
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 16<<10)).Decode(body); err != nil {
		return fmt.Errorf("%w: the body is not a JSON object with %s", inspection.ErrInvalid, fields)
	}
	return nil
}

func (a *authenticator) handleLogin(w http.ResponseWriter, r *http.Request) {
	var login struct{ Name, Password string }
	if err := readLogin(w, r, &login, "name and password"); err != nil {
		a.errs.WriteHTTP(w, r, err)
		return
	}
	token, who, err := a.credentials.LogIn(r.Context(), stripPort(r.RemoteAddr), login.Name, login.Password)
	if err != nil {
		a.errs.WriteHTTP(w, r, err)
		return
	}
	a.audit.Record(r.Context(), inspection.AuditEntry{
		Action:  "session.login",
		Subject: who.Name,
		Detail:  "with a password",
		Actor:   inspection.Actor{Name: who.Name, Role: string(who.Role), From: stripPort(r.RemoteAddr)},
	})
	setSessionCookie(w, r, token, 0)
	w.Header().Set("Clear-Site-Data", `"cache"`) // the previous user may not have logged out, and may see other lines
	transport.WriteJSON(w, http.StatusOK, newIdentityResponse(who))
}

// setSessionCookie sets the session cookie. A negative maxAge deletes it.
func setSessionCookie(w http.ResponseWriter, r *http.Request, token string, maxAge int) {
	http.SetCookie(w, &http.Cookie{
		Name:     sessionCookie(r),
		Value:    token,
		Path:     "/",
		MaxAge:   maxAge,
		Secure:   r.TLS != nil,
		HttpOnly: true,
		SameSite: http.SameSiteStrictMode,
	})
}

// identityResponse is the body of GET /v1/me. A local caller has the role local and no name.
type identityResponse struct {
	Name      string      `json:"name"`
	Role      access.Role `json:"role"`
	Lines     []string    `json:"lines"`
	SSO       bool        `json:"sso,omitempty"`
	LogoutURL string      `json:"logoutUrl,omitempty"`
}

func newIdentityResponse(who access.Principal) identityResponse {
	return identityResponse{Name: who.Name, Role: who.Role, Lines: append([]string{}, who.Lines...)}
}
