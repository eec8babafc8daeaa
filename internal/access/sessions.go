package access

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// sessionIdleTimeout is how long a session lasts after its last API call. An open web console makes a call every
	// few seconds.
	sessionIdleTimeout = 30 * time.Minute
	// reportUseEvery is the minimum interval between database writes that mark a session as active.
	reportUseEvery = time.Minute
	// sessionStoreTimeout limits how long a login, a logout or a token lookup waits for the database.
	sessionStoreTimeout = 10 * time.Second
	tokenBytes          = 32
)

// SessionStore keeps sessions over a restart, and shares them among the nodes of a cluster. store.Store implements it,
// and documents the methods.
type SessionStore interface {
	AddSession(ctx context.Context, session LoginSession) error
	Sessions(ctx context.Context, digests ...string) ([]LoginSession, error)
	UpdateSessions(ctx context.Context, idle map[string]time.Duration, loggedOut []string) error
}

// session is one login that this node has seen.
type session struct {
	principal Principal
	valid     context.Context
	cancel    context.CancelCauseFunc
	idle      *time.Timer
	used      time.Time // time of the last call on this node
	reported  time.Time // reported is the last time of use that this node has written to the SessionStore.
	// unstored is true if a full disk has refused the session. An admin must be able to log in and free some space.
	unstored bool
}

var errNoSession = fmt.Errorf("%w: you are not logged in any more: log in again", inspection.ErrUnauthenticated)

func (users *userTable) startSession(ctx context.Context, a Account) (string, Principal, error) {
	var bits [tokenBytes]byte
	_, _ = rand.Read(bits[:]) // never fails
	token := base64.RawURLEncoding.EncodeToString(bits[:])
	login := LoginSession{
		Digest:    hashSecret(token),
		Account:   a.Name,
		AccountAt: a.At,
	}
	ctx, cancel := context.WithTimeout(ctx, sessionStoreTimeout)
	defer cancel()
	err := users.shared.AddSession(ctx, login)
	if err != nil {
		users.log.Warn("a login is not stored, so it works only on this node, and not for long",
			"name", a.Name, "error", err)
	}
	if !users.openSession(login, errors.Is(err, inspection.ErrDiskFull)) {
		return "", Principal{}, errBadLogin // the account changed during the password check
	}
	return token, a.Principal, nil
}

// openSession makes a login valid on this node. It returns false if the account has changed since the login, or if the
// user has logged out on this node.
func (users *userTable) openSession(login LoginSession, unstored bool) bool {
	users.mu.Lock()
	defer users.mu.Unlock()
	a, ok := users.accounts[login.Account]
	if !ok || a.Removed || !a.At.Equal(login.AccountAt) || users.loggedOut[login.Digest] {
		return false
	}
	if users.sessions[login.Digest] != nil {
		return true
	}
	s := &session{principal: a.Principal, used: time.Now().Add(-login.Idle), unstored: unstored}
	s.reported = s.used
	s.valid, s.cancel = context.WithCancelCause(context.Background())
	s.idle = time.AfterFunc(sessionIdleTimeout, func() {
		users.mu.Lock()
		defer users.mu.Unlock()
		users.endSession(login.Digest, fmt.Errorf("%w: the session of %s was idle for %v: log in again",
			inspection.ErrUnauthenticated, a.Name, sessionIdleTimeout))
	})
	users.sessions[login.Digest] = s
	return true
}

// endSession ends a session on this node. The caller must hold users.mu.
func (users *userTable) endSession(digest string, cause error) {
	if s := users.sessions[digest]; s != nil {
		delete(users.sessions, digest)
		s.idle.Stop()
		s.cancel(cause)
	}
}

// IdentifySession returns the principal of a session token, and a context that is cancelled with a cause when the
// session ends. A token that another node issued is looked up in the database on first use and then cached. An unknown
// token returns ErrUnauthenticated.
func (reg *Registry) IdentifySession(ctx context.Context, token string) (Principal, context.Context, error) {
	users := reg.users
	digest := hashSecret(token)
	s := users.useSession(digest)
	if s == nil && len(token) == base64.RawURLEncoding.EncodedLen(tokenBytes) {
		// Treat a database error like an unknown token, so that the console shows the login form.
		if err := users.adoptSession(ctx, digest); err != nil {
			users.log.DebugContext(ctx, "a session cannot be looked up", "error", err)
		}
		s = users.useSession(digest)
	}
	if s == nil {
		return Principal{}, nil, errNoSession
	}
	return s.principal, s.valid, nil
}

// useSession returns a session and resets its idle timer. It returns nil if this node has no such session.
func (users *userTable) useSession(digest string) *session {
	users.mu.Lock()
	defer users.mu.Unlock()
	s := users.sessions[digest]
	if s != nil {
		s.used = time.Now()
		s.idle.Reset(sessionIdleTimeout)
	}
	return s
}

// adoptSession loads a session from the database and makes it valid on this node. This is needed if the user logged in
// on another node, or before a restart.
func (users *userTable) adoptSession(ctx context.Context, digest string) error {
	ctx, cancel := context.WithTimeout(ctx, sessionStoreTimeout)
	defer cancel()
	select {
	case users.lookingUp <- struct{}{}:
		defer func() { <-users.lookingUp }()
	case <-ctx.Done():
		return ctx.Err()
	}
	found, err := users.shared.Sessions(ctx, digest)
	if err != nil || len(found) == 0 || found[0].Idle >= sessionIdleTimeout || users.openSession(found[0], false) {
		return err
	}
	// This node's copy of the account may be stale, so reload the accounts and try again.
	records, err := users.store.SharedRecords(ctx)
	if err == nil {
		users.load(records)
		users.openSession(found[0], false)
	}
	return err
}

// LogOut ends a session that IdentifySession has accepted. It is idempotent. If the database is unreachable, a later
// call of SyncSessions passes the logout on to the other nodes.
func (reg *Registry) LogOut(ctx context.Context, token string) {
	users := reg.users
	digest := hashSecret(token)
	users.mu.Lock()
	// Write the logout to the database only if the session exists. Anybody may call LogOut, so an unknown token must
	// not cause a write.
	exists := users.sessions[digest] != nil
	if exists {
		users.loggedOut[digest] = true
	}
	users.endSession(digest, errors.New("logged out"))
	users.mu.Unlock()
	if !exists {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sessionStoreTimeout)
	defer cancel()
	if err := users.reportSessions(ctx); err != nil {
		users.log.Warn("a logout is stored only when the database is back", "error", err)
	}
}

// SyncSessions writes this node's session activity to the database, and ends the local sessions that have ended on
// another node. Call it every few seconds. It does not access the database while the node has no sessions.
func (reg *Registry) SyncSessions(ctx context.Context) error {
	users := reg.users
	errReport := users.reportSessions(ctx)
	users.mu.Lock()
	digests := slices.Collect(maps.Keys(users.sessions))
	users.mu.Unlock()
	if len(digests) == 0 {
		return errReport
	}
	found, err := users.shared.Sessions(ctx, digests...)
	if err != nil {
		return err
	}
	stored := map[string]bool{}
	for _, s := range found {
		stored[s.Digest] = true
	}
	users.mu.Lock()
	defer users.mu.Unlock()
	for _, digest := range digests {
		if s := users.sessions[digest]; s != nil && !s.unstored && !stored[digest] {
			users.endSession(digest, errNoSession)
		}
	}
	return errReport
}

// reportSessions saves logouts and the sessions' last-used times to the SessionStore. To limit writes, it does nothing
// until there is a logout, or an active session has not been saved for a minute.
func (users *userTable) reportSessions(ctx context.Context) error {
	users.mu.Lock()
	loggedOut := slices.Collect(maps.Keys(users.loggedOut))
	due := len(loggedOut) > 0
	idle := map[string]time.Duration{}
	used := map[*session]time.Time{}
	for digest, s := range users.sessions {
		if s.used.After(s.reported) {
			idle[digest] = time.Since(s.used)
			used[s] = s.used
			due = due || time.Since(s.reported) >= reportUseEvery
		}
	}
	users.mu.Unlock()
	if !due {
		return nil
	}
	if err := users.shared.UpdateSessions(ctx, idle, loggedOut); err != nil {
		return err
	}
	users.mu.Lock()
	defer users.mu.Unlock()
	for s, at := range used {
		s.reported = at
	}
	for _, digest := range loggedOut {
		delete(users.loggedOut, digest)
	}
	return nil
}
