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

// Account is a person who logs in at the page.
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
	// slowest is how long a name has to wait after many wrong passwords. It is never locked out: an operator must get
	// to the station.
	slowest = 5 * time.Second
	// slowestAddress is the same for an address. It keeps a flood of names from filling a core with hashes, and is
	// short because the users of a proxy share it.
	slowestAddress = time.Second
	// addressQueueLimit is how long an attempt waits behind others from its address.
	addressQueueLimit = 10 * time.Second
)

// people knows the accounts and who is logged in.
type people struct {
	register
	log     *slog.Logger
	hashing chan struct{} // holds one: a hash takes a core and 64 MiB for a tenth of a second, and frames need both

	byName, byAddress *throttle

	mu       sync.Mutex
	accounts map[string]Account
	sessions map[string]*session // by the digest of their token
}

// session is somebody who logged in.
type session struct {
	who   Principal
	valid context.Context
	end   context.CancelCauseFunc
	idle  *time.Timer
}

func newPeople(ledger Ledger, log *slog.Logger) *people {
	p := &people{log: log, hashing: make(chan struct{}, 1), accounts: map[string]Account{}, sessions: map[string]*session{}}
	p.byName, p.byAddress = newThrottle(slowest), newThrottle(slowestAddress)
	p.register = register{kind: accountKind, ledger: ledger, enter: p.enter, acts: map[string]inspection.Act{}}
	return p
}

func (p *people) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for token := range p.sessions {
		p.drop(token, inspection.ErrClosed)
	}
}

// enter puts an act on an account in force. Who is logged in by an older one has to log in again.
func (p *people) enter(act inspection.Act) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.accounts, act.Name)
	a := Account{}
	if err := json.Unmarshal(act.Body, &a); err != nil {
		p.log.Error("nobody can log in to an account, because its record cannot be read", "account", act.Name, "err", err)
	} else {
		a.Name, a.By, a.At = act.Name, act.By, act.At
		p.accounts[act.Name] = a
	}
	for token, s := range p.sessions {
		if s.who.Name == act.Name {
			p.drop(token, fmt.Errorf("%w: the account of %s was changed: log in again", inspection.ErrUnauthenticated, act.Name))
		}
	}
}

// drop ends a session. mu is held.
func (p *people) drop(token string, why error) {
	if s := p.sessions[token]; s != nil {
		delete(p.sessions, token)
		s.idle.Stop()
		s.end(why)
	}
}

// hashPassword computes argon2id with 64 MiB and three passes, as RFC 9106 recommends where memory is short, but by one
// thread instead of four: they would take cores from a line.
func (p *people) hashPassword(ctx context.Context, password string, salt []byte) ([]byte, error) {
	select {
	case p.hashing <- struct{}{}:
		defer func() { <-p.hashing }()
		return argon2.IDKey([]byte(password), salt, 3, 64<<10, 1, 32), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// AddAccount lets a person log in with a password. ErrExists where there is an account of that name, ErrInvalid.
func (b *Book) AddAccount(ctx context.Context, by string, who Principal, password string) error {
	p := b.people
	if err := who.Validate(); err != nil {
		return err
	}
	if who.Role == Camera || who.Role == MES || who.Role == Node {
		return fmt.Errorf("%w: the role %s is for programs, which have a key: make one with 'assay keys create'", inspection.ErrInvalid, who.Role)
	}
	if utf8.RuneCountInString(password) < minPassword || len(password) > maxPassword {
		return fmt.Errorf("%w: the password has %d characters: choose one of %d or more", inspection.ErrInvalid, utf8.RuneCountInString(password), minPassword)
	}
	p.deciding.Lock()
	defer p.deciding.Unlock()
	if a, ok := p.find(who.Name); ok && !a.Removed {
		return fmt.Errorf("%w: %s has an account: remove it first with 'assay users remove %s'", inspection.ErrExists, who.Name, who.Name)
	}
	a := Account{Principal: who, Created: now(), Salt: make([]byte, 16)}
	_, _ = rand.Read(a.Salt) // never fails
	var err error
	if a.Hash, err = p.hashPassword(ctx, password, a.Salt); err != nil {
		return err
	}
	return p.decide(ctx, by, who.Name, a)
}

// RemoveAccount ends an account and who is logged in by it. ErrNotFound where there is none of that name.
func (b *Book) RemoveAccount(ctx context.Context, by, name string) error {
	p := b.people
	p.deciding.Lock()
	defer p.deciding.Unlock()
	a, ok := p.find(name)
	if !ok || a.Removed {
		return fmt.Errorf("account %q: %w: 'assay users list' shows those that there are", name, inspection.ErrNotFound)
	}
	a.Removed, a.Salt, a.Hash = true, nil, nil
	return p.decide(ctx, by, name, a)
}

// Accounts returns the accounts by name, without those that were removed, and without their hashes.
func (b *Book) Accounts() []Account {
	p := b.people
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []Account
	for _, a := range p.accounts {
		if !a.Removed {
			a.Salt, a.Hash = nil, nil
			all = append(all, a)
		}
	}
	slices.SortFunc(all, func(x, y Account) int { return cmp.Compare(x.Name, y.Name) })
	return all
}

func (p *people) find(name string) (Account, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	a, ok := p.accounts[name]
	return a, ok
}

// errWrong does not say which of the two it is.
var errWrong = fmt.Errorf("%w: name or password is wrong", inspection.ErrUnauthenticated)

var errLoginQueue = fmt.Errorf("%w: too many logins from your address are waiting: try again", inspection.ErrOverloaded)

// LogIn returns the token of a new session, 256 random bits, and who it is for. It lasts until half an hour after its
// last call. from is the client's address without its port. Each address and each name, known or not, gets one attempt
// at a time, so a flood from one address is at most one attempt ahead of anybody else. ErrUnauthenticated;
// ErrOverloaded after 10 s in the queue of the address.
func (b *Book) LogIn(ctx context.Context, from, name, password string) (token string, who Principal, err error) {
	p := b.people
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
	return p.begin(a)
}

func (p *people) checkPassword(ctx context.Context, name, password string) (Account, error) {
	a, ok := p.find(name)
	salt := a.Salt
	if !ok || a.Removed || len(password) > maxPassword {
		password, salt = "", make([]byte, 16) // takes as long, so that nobody learns who has an account
	}
	hash, err := p.hashPassword(ctx, password, salt)
	if err != nil {
		return Account{}, err
	}
	if !ok || a.Removed || subtle.ConstantTimeCompare(hash, a.Hash) != 1 {
		return Account{}, errWrong
	}
	return a, nil
}

func (p *people) begin(a Account) (string, Principal, error) {
	var bits [32]byte
	_, _ = rand.Read(bits[:]) // never fails
	token := base64.RawURLEncoding.EncodeToString(bits[:])
	s := &session{who: a.Principal}
	s.valid, s.end = context.WithCancelCause(context.Background())
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := p.accounts[a.Name]; now.Removed || !now.At.Equal(a.At) {
		return "", Principal{}, errWrong // it was changed while the password was looked at
	}
	s.idle = time.AfterFunc(idleLimit, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.drop(digest(token), fmt.Errorf("%w: nothing came from %s for %v: log in again", inspection.ErrUnauthenticated, a.Name, idleLimit))
	})
	p.sessions[digest(token)] = s
	return token, a.Principal, nil
}

// Session returns who logged in with a token, and a context that ends with the session, for the reason that its cause
// says. ErrUnauthenticated where there is none.
func (b *Book) Session(token string) (Principal, context.Context, error) {
	p := b.people
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.sessions[digest(token)]
	if s == nil {
		return Principal{}, nil, fmt.Errorf("%w: you are not logged in any more: log in again", inspection.ErrUnauthenticated)
	}
	s.idle.Reset(idleLimit)
	return s.who, s.valid, nil
}

// LogOut ends a session. One that is over stays so.
func (b *Book) LogOut(token string) {
	p := b.people
	p.mu.Lock()
	defer p.mu.Unlock()
	p.drop(digest(token), errors.New("logged out"))
}
