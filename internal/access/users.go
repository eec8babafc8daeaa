package access

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"golang.org/x/crypto/argon2"

	"github.com/assay-vision/assay/inspection"
)

// Account is a user of the review page.
type Account struct {
	Principal
	Created time.Time `json:"created"`
	Removed bool      `json:"removed,omitempty"`
	Salt    []byte    `json:"salt,omitempty"`
	Hash    []byte    `json:"hash,omitempty"` // argon2id of the password, see hashPassword

	By string    `json:"-"` // who made or removed it
	At time.Time `json:"-"`
}

const (
	accountKind = "account"
	// idleLimit is how long a session lasts after its last call. The page calls every few seconds while it is open.
	idleLimit = 30 * time.Minute
	// minPassword and maxPassword are in characters and bytes. NIST SP 800-63B asks for 8 at least, and for no rules
	// beside it.
	minPassword = 8
	maxPassword = 1000
	// maxNameDelay caps the backoff after wrong passwords for one name. There is no lockout, because an operator must
	// be able to reach the station.
	maxNameDelay = 5 * time.Second
	// maxAddressDelay caps the backoff for one address, which limits the CPU that a login flood takes. It is short
	// because users behind a proxy share it.
	maxAddressDelay = time.Second
	// addressQueueLimit is how long an attempt waits behind others from its address.
	addressQueueLimit = 10 * time.Second
)

// userTable holds accounts and sessions.
type userTable struct {
	actTable
	log     *slog.Logger
	hashing chan struct{} // semaphore of one: a hash takes a core and 64 MiB for 0.1 s, which inference needs

	byName, byAddress *throttle

	mu       sync.Mutex
	accounts map[string]Account
	sessions map[string]*session // by the digest of their token
}

// session is one login.
type session struct {
	principal Principal
	valid     context.Context
	cancel    context.CancelCauseFunc
	idle      *time.Timer
}

func newUserTable(store Store, log *slog.Logger) *userTable {
	p := &userTable{
		log:      log,
		hashing:  make(chan struct{}, 1),
		accounts: map[string]Account{},
		sessions: map[string]*session{},
	}
	p.byName = newThrottle(maxNameDelay)
	p.byAddress = newThrottle(maxAddressDelay)
	p.actTable = actTable{
		kind:  accountKind,
		store: store,
		apply: p.applyAccount,
		acts:  map[string]inspection.SharedRecord{},
	}
	return p
}

func (p *userTable) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for token := range p.sessions {
		p.endSession(token, inspection.ErrClosed)
	}
}

// applyAccount activates a new version of an account and ends its sessions.
func (p *userTable) applyAccount(act inspection.SharedRecord) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.accounts, act.Name)
	a := Account{}
	if err := json.Unmarshal(act.Body, &a); err != nil {
		p.log.Error(
			"nobody can log in to an account, because its record cannot be read",
			"account",
			act.Name,
			"err",
			err,
		)
	} else {
		a.Name = act.Name
		a.By = act.By
		a.At = act.At
		p.accounts[act.Name] = a
	}
	for token, s := range p.sessions {
		if s.principal.Name == act.Name {
			p.endSession(
				token,
				fmt.Errorf("%w: the account of %s was changed: log in again", inspection.ErrUnauthenticated, act.Name),
			)
		}
	}
}

// endSession ends a session. mu is held.
func (p *userTable) endSession(token string, why error) {
	if s := p.sessions[token]; s != nil {
		delete(p.sessions, token)
		s.idle.Stop()
		s.cancel(why)
	}
}

// hashPassword computes argon2id with 64 MiB and three passes, as RFC 9106 recommends where memory is short, but by one
// thread instead of four: they would take cores from a line.
func (p *userTable) hashPassword(ctx context.Context, password string, salt []byte) ([]byte, error) {
	select {
	case p.hashing <- struct{}{}:
		defer func() { <-p.hashing }()
		return argon2.IDKey([]byte(password), salt, 3, 64<<10, 1, 32), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// AddAccount creates a password account. It returns ErrExists if the name is in use, or ErrInvalid.
func (b *Registry) AddAccount(ctx context.Context, by string, who Principal, password string) error {
	p := b.users
	if err := who.Validate(); err != nil {
		return err
	}
	if who.Role == Camera || who.Role == MES || who.Role == Infer || who.Role == Node {
		return fmt.Errorf(
			"%w: the role %s is for programs, which have a key: make one with 'assay keys create'",
			inspection.ErrInvalid,
			who.Role,
		)
	}
	if utf8.RuneCountInString(password) < minPassword || len(password) > maxPassword {
		return fmt.Errorf(
			"%w: the password has %d characters: choose one of %d or more",
			inspection.ErrInvalid,
			utf8.RuneCountInString(password),
			minPassword,
		)
	}
	p.writeMu.Lock()
	defer p.writeMu.Unlock()
	if a, ok := p.find(who.Name); ok && !a.Removed {
		return fmt.Errorf(
			"%w: %s has an account: remove it first with 'assay users remove %s'",
			inspection.ErrExists,
			who.Name,
			who.Name,
		)
	}
	a := Account{Principal: who, Created: now(), Salt: make([]byte, 16)}
	_, _ = rand.Read(a.Salt) // never fails
	var err error
	if a.Hash, err = p.hashPassword(ctx, password, a.Salt); err != nil {
		return err
	}
	return p.record(ctx, by, who.Name, a)
}

// RemoveAccount removes an account and ends its sessions. It returns ErrNotFound for an unknown name.
func (b *Registry) RemoveAccount(ctx context.Context, by, name string) error {
	p := b.users
	p.writeMu.Lock()
	defer p.writeMu.Unlock()
	a, ok := p.find(name)
	if !ok || a.Removed {
		return fmt.Errorf("account %q: %w: 'assay users list' shows the existing ones", name, inspection.ErrNotFound)
	}
	a.Removed = true
	a.Salt = nil
	a.Hash = nil
	return p.record(ctx, by, name, a)
}

// Accounts returns the accounts by name, without those that were removed, and without their hashes.
func (b *Registry) Accounts() []Account {
	p := b.users
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []Account
	for _, a := range p.accounts {
		if !a.Removed {
			a.Salt = nil
			a.Hash = nil
			all = append(all, a)
		}
	}
	slices.SortFunc(all, func(x, y Account) int { return cmp.Compare(x.Name, y.Name) })
	return all
}

func (p *userTable) find(name string) (Account, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	a, ok := p.accounts[name]
	return a, ok
}

// errBadLogin does not reveal whether the name exists.
var errBadLogin = fmt.Errorf("%w: name or password is wrong", inspection.ErrUnauthenticated)

var errLoginQueue = fmt.Errorf("%w: too many logins from your address are waiting: try again", inspection.ErrOverloaded)

// LogIn returns the token of a new session, 256 random bits, and who it is for. It lasts until half an hour after its
// last call. from is the client's address without its port. Each address and each name, known or not, gets one attempt
// at a time, so a flood from one address is at most one attempt ahead of anybody else. ErrUnauthenticated;
// ErrOverloaded after 10 s in the queue of the address.
func (b *Registry) LogIn(ctx context.Context, from, name, password string) (token string, who Principal, err error) {
	p := b.users
	name = inspection.CleanName(name)
	queued, cancel := context.WithTimeoutCause(ctx, addressQueueLimit, errLoginQueue)
	defer cancel()
	var a Account
	err = p.byAddress.do(queued, from, func() error {
		return p.byName.do(ctx, digest(name), func() (err error) { // a digest, because a name may be long
			a, err = p.checkPassword(ctx, name, password)
			return err
		})
	})
	if err != nil {
		return "", Principal{}, err
	}
	return p.startSession(a)
}

func (p *userTable) checkPassword(ctx context.Context, name, password string) (Account, error) {
	a, ok := p.find(name)
	salt := a.Salt
	if !ok || a.Removed || len(password) > maxPassword {
		// hash anyway, so that timing does not reveal which accounts exist
		password = ""
		salt = make([]byte, 16)
	}
	hash, err := p.hashPassword(ctx, password, salt)
	if err != nil {
		return Account{}, err
	}
	if !ok || a.Removed || subtle.ConstantTimeCompare(hash, a.Hash) != 1 {
		return Account{}, errBadLogin
	}
	return a, nil
}

func (p *userTable) startSession(a Account) (string, Principal, error) {
	var bits [32]byte
	_, _ = rand.Read(bits[:]) // never fails
	token := base64.RawURLEncoding.EncodeToString(bits[:])
	s := &session{principal: a.Principal}
	s.valid, s.cancel = context.WithCancelCause(context.Background())
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := p.accounts[a.Name]; now.Removed || !now.At.Equal(a.At) {
		return "", Principal{}, errBadLogin // the account changed during the password check
	}
	s.idle = time.AfterFunc(idleLimit, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.endSession(
			digest(token),
			fmt.Errorf(
				"%w: the session of %s was idle for %v: log in again",
				inspection.ErrUnauthenticated,
				a.Name,
				idleLimit,
			),
		)
	})
	p.sessions[digest(token)] = s
	return token, a.Principal, nil
}

// Session returns the principal of a session token, and a context that is cancelled with a cause when the session ends.
// It returns ErrUnauthenticated for an unknown token.
func (b *Registry) Session(token string) (Principal, context.Context, error) {
	p := b.users
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.sessions[digest(token)]
	if s == nil {
		return Principal{}, nil, fmt.Errorf(
			"%w: you are not logged in any more: log in again",
			inspection.ErrUnauthenticated,
		)
	}
	s.idle.Reset(idleLimit)
	return s.principal, s.valid, nil
}

// LogOut ends a session. It is idempotent.
func (b *Registry) LogOut(token string) {
	p := b.users
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endSession(digest(token), errors.New("logged out"))
}
