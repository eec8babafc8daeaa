package server

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/transport"
)

// sessionCookie returns the name of the session cookie. With TLS, the name has the __Host- prefix, so that only this
// host can set the cookie. Without TLS, the name includes the port, because browsers share cookies among all ports of a
// host.
func sessionCookie(r *http.Request) string {
	if r.TLS != nil {
		return "__Host-assay"
	}
	_, port, _ := net.SplitHostPort(r.Host) // empty for the default port
	return "assay-session-" + port
}

// identifyRequest authenticates an HTTP request. Unlike identify, it also accepts session cookies and single sign-on.
func (a *authenticator) identifyRequest(r *http.Request) (access.Principal, context.Context, error) {
	// Check single sign-on first, because a proxy may forward an Authorization header that was meant for the proxy.
	if s, ok := r.Context().Value(signOnKey{}).(signOn); ok {
		// Return a context that is never cancelled, because only the proxy can log this user out.
		return s.who, context.Background(), s.err
	}
	authorization := r.Header.Get("Authorization")
	if cookie, err := r.Cookie(sessionCookie(r)); err == nil && authorization == "" {
		who, valid, err := a.credentials.IdentifySession(r.Context(), cookie.Value)
		// An invalid session is an error only with TLS. A port without TLS needs no login, so there we ignore the
		// cookie and treat the caller as local.
		if err == nil || r.TLS != nil {
			return who, valid, err
		}
	}
	return a.identify(a.identifyConn(r), authorization)
}

// routeSessions adds the routes for logging in and out, changing a password, and reading the caller's identity.
func (a *authenticator) routeSessions(mux *router) {
	mux.HandleFunc("POST /v1/login", a.handleLogin)
	mux.HandleFunc("POST /v1/logout", func(w http.ResponseWriter, r *http.Request) {
		if cookie, err := r.Cookie(sessionCookie(r)); err == nil {
			a.credentials.LogOut(r.Context(), cookie.Value)
			// Write an audit entry only if the cookie belonged to a valid session. This route is public, so anyone can
			// call it with a made-up cookie.
			who := access.Caller(r.Context())
			if who.Name != "" && !who.IsSSO() && r.Header.Get("Authorization") == "" {
				a.audit.Record(r.Context(), inspection.AuditEntry{Action: "session.logout", Subject: who.Name})
			}
		}
		setSessionCookie(w, r, "", -1)
		// Leave the browser's local storage alone, because it may contain a dispositions that have not been sent yet.
		// Clear the browser's cache, so that the next user of this PC cannot see cached images.
		w.Header().Set("Clear-Site-Data", `"cache"`)
		w.WriteHeader(http.StatusNoContent)
	})
	mux.HandleFunc("POST /v1/password", a.handlePassword)
	mux.HandleFunc("GET /v1/me", a.handleIdentity)
}

// userCookie names a cookie that contains a hash of the last single sign-on user's identity. It grants no access, and
// serves only to detect that someone else is now using the browser.
const userCookie = "assay-user"

func (a *authenticator) handleIdentity(w http.ResponseWriter, r *http.Request) {
	who := access.Caller(r.Context())
	identity := a.newIdentityResponse(who)
	if who.IsSSO() {
		identity.SSO = true
		identity.LogoutURL = a.proxy.LogoutURL
		// If a different user is now using this browser, clear its cache of the previous user's images. handleLogin
		// normally does this, but single sign-on bypasses it.
		user := fmt.Sprintf("%x", sha256.Sum256([]byte(rightsOf(who))))
		if cookie, err := r.Cookie(userCookie); err != nil || cookie.Value != user {
			http.SetCookie(w, &http.Cookie{Name: userCookie, Value: user, Secure: true, HttpOnly: true})
			w.Header().Set("Clear-Site-Data", `"cache"`)
		}
	}
	transport.WriteJSON(w, http.StatusOK, identity)
}

// handlePassword changes a password. Because this ends all of the account's sessions, a caller who was logged in gets a
// new session.
func (a *authenticator) handlePassword(w http.ResponseWriter, r *http.Request) {
	var change struct {
		Name        string `json:"name"`
		OldPassword string `json:"oldPassword"`
		NewPassword string `json:"newPassword"`
	}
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
		// Ignore cancellation. The password change has ended the old session, which cancelled the request's context.
		ctx := context.WithoutCancel(r.Context())
		// Ignore a login error, because the password has already changed and the console will ask the user to log in.
		if token, _, err := a.credentials.LogIn(ctx, from, change.Name, change.NewPassword); err == nil {
			setSessionCookie(w, r, token, 0)
		}
	}
	transport.WriteJSON(w, http.StatusOK, struct{}{})
}

// readLogin decodes the JSON body of an unauthenticated request, up to 16 KiB.
func readLogin(w http.ResponseWriter, r *http.Request, body any, fields string) error {
	text, readErr := io.ReadAll(http.MaxBytesReader(w, r.Body, 16<<10))
	text, err := inspection.DecodeText(text)
	if err != nil {
		return fmt.Errorf("%w: the body: %w", inspection.ErrInvalid, err)
	}
	if readErr != nil || json.Unmarshal(text, body) != nil {
		return fmt.Errorf("%w: the body is not a JSON object with %s", inspection.ErrInvalid, fields)
	}
	return nil
}

func (a *authenticator) handleLogin(w http.ResponseWriter, r *http.Request) {
	var login struct {
		Name     string `json:"name"`
		Password string `json:"password"`
	}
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
	// Clear the browser's cache. The previous user may not have logged out, so the cache may contain images that the
	// new user is not allowed to see.
	w.Header().Set("Clear-Site-Data", `"cache"`)
	transport.WriteJSON(w, http.StatusOK, a.newIdentityResponse(who))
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
	TimeZone  string      `json:"timeZone"`
}

func (a *authenticator) newIdentityResponse(who access.Principal) identityResponse {
	return identityResponse{
		Name:     who.Name,
		Role:     who.Role,
		Lines:    append([]string{}, who.Lines...),
		TimeZone: a.calendar().ZoneName(time.Now()),
	}
}
