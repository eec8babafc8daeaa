package access

import (
	"cmp"
	"context"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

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
	// CreatedBy keeps who made the account once its password was changed.
	CreatedBy string `json:"created_by,omitempty"`

	By string    `json:"-"` // who changed it last
	At time.Time `json:"-"`
}

// Creator returns who made an account that was not removed.
func (a Account) Creator() string { return cmp.Or(a.CreatedBy, a.By) }

const (
	accountKind = "account"
	// minPasswordChars and maxPasswordBytes are the only rules for a password, as NIST SP 800-63B advises.
	minPasswordChars = 8
	maxPasswordBytes = 1000
	// maxNameDelay caps the backoff after wrong passwords for one name. There is no lockout, because an operator must
	// be able to reach the station.
	maxNameDelay = 5 * time.Second
	// maxAddressDelay caps the backoff for one address, which limits the CPU that a login flood takes. It is short
	// because users behind a proxy share it.
	maxAddressDelay = time.Second
	// addressQueueTimeout is how long an attempt waits behind others from its address.
	addressQueueTimeout = 10 * time.Second
)

// The argon2id parameters are those of RFC 9106, section 4, for little memory. There is one thread instead of four,
// because they would take cores from inference.
const (
	argonPasses  = 3
	argonThreads = 1
	saltBytes    = 16
	hashBytes    = 32
)

// argonMemoryKiB is a variable so that the tests of this package can lower it.
var argonMemoryKiB uint32 = 64 << 10

// userTable holds accounts and sessions.
type userTable struct {
	recordTable
	log     *slog.Logger
	hashing chan struct{} // semaphore of one: a hash takes a core and 64 MiB for 0.1 s, which inference needs

	byName, byAddress *throttle

	shared    SessionStore  // nil: sessions live in memory only
	lookingUp chan struct{} // semaphore of one: callers without a credential cause lookups in shared

	mu       sync.Mutex
	accounts map[string]Account
	sessions map[string]*session // by the digest of their token
	// loggedOut holds the digests of the sessions that shared has still to delete.
	loggedOut map[string]bool
}

func newUserTable(store Store, shared SessionStore, log *slog.Logger) *userTable {
	users := &userTable{
		log:       log,
		hashing:   make(chan struct{}, 1),
		accounts:  map[string]Account{},
		sessions:  map[string]*session{},
		shared:    shared,
		lookingUp: make(chan struct{}, 1),
		loggedOut: map[string]bool{},
	}
	users.byName = newThrottle(maxNameDelay)
	users.byAddress = newThrottle(maxAddressDelay)
	users.recordTable = recordTable{
		kind:    accountKind,
		store:   store,
		apply:   users.applyAccount,
		records: map[string]inspection.SharedRecord{},
	}
	return users
}

func (users *userTable) close() {
	users.mu.Lock()
	defer users.mu.Unlock()
	for token := range users.sessions {
		users.endSession(token, inspection.ErrClosed)
	}
}

// applyAccount activates a new version of an account and ends its sessions.
func (users *userTable) applyAccount(record inspection.SharedRecord) {
	users.mu.Lock()
	defer users.mu.Unlock()
	delete(users.accounts, record.Name)
	a := Account{}
	if err := json.Unmarshal(record.Body, &a); err != nil {
		users.log.Error("nobody can log in to an account, because its record cannot be read",
			"account", record.Name, "err", err)
	} else {
		a.Name = record.Name
		a.By = record.By
		a.At = record.At
		users.accounts[record.Name] = a
	}
	for token, s := range users.sessions {
		if s.principal.Name == record.Name {
			users.endSession(
				token,
				fmt.Errorf("%w: the account of %s was changed: log in again",
					inspection.ErrUnauthenticated, record.Name),
			)
		}
	}
}

// hashPassword computes argon2id, one password at a time.
func (users *userTable) hashPassword(ctx context.Context, password string, salt []byte) ([]byte, error) {
	select {
	case users.hashing <- struct{}{}:
		defer func() { <-users.hashing }()
		return argon2.IDKey([]byte(password), salt, argonPasses, argonMemoryKiB, argonThreads, hashBytes), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// AddAccount creates a password account. It returns ErrExists if the name is in use, or ErrInvalid.
func (reg *Registry) AddAccount(ctx context.Context, by string, who Principal, password string) error {
	users := reg.users
	if err := who.Validate(); err != nil {
		return err
	}
	if who.Role == Camera || who.Role == MES || who.Role == Infer || who.Role == Node {
		return fmt.Errorf("%w: the role %s is for programs, which have a key: make one with 'assay keys create'",
			inspection.ErrInvalid, who.Role)
	}
	if err := validatePassword(password); err != nil {
		return err
	}
	users.writeMu.Lock()
	defer users.writeMu.Unlock()
	if a, ok := users.find(who.Name); ok && !a.Removed {
		return fmt.Errorf("%w: %s has an account: remove it first with 'assay users remove %s'",
			inspection.ErrExists, who.Name, who.Name)
	}
	a := Account{Principal: who, Created: now()}
	if err := users.setPassword(ctx, &a, password); err != nil {
		return err
	}
	return users.save(ctx, by, who.Name, a)
}

// RemoveAccount removes an account and ends its sessions. It returns ErrNotFound for an unknown name.
func (reg *Registry) RemoveAccount(ctx context.Context, by, name string) error {
	users := reg.users
	users.writeMu.Lock()
	defer users.writeMu.Unlock()
	a, ok := users.find(name)
	if !ok || a.Removed {
		return fmt.Errorf("account %q: %w: 'assay users list' shows the existing ones", name, inspection.ErrNotFound)
	}
	a.Removed = true
	a.Salt = nil
	a.Hash = nil
	return users.save(ctx, by, name, a)
}

// Accounts returns the accounts by name, without those that were removed, and without their hashes.
func (reg *Registry) Accounts() []Account {
	users := reg.users
	users.mu.Lock()
	defer users.mu.Unlock()
	var all []Account
	for _, a := range users.accounts {
		if !a.Removed {
			a.Salt = nil
			a.Hash = nil
			all = append(all, a)
		}
	}
	slices.SortFunc(all, func(x, y Account) int { return cmp.Compare(x.Name, y.Name) })
	return all
}

func (users *userTable) find(name string) (Account, bool) {
	users.mu.Lock()
	defer users.mu.Unlock()
	a, ok := users.accounts[name]
	return a, ok
}

// errBadLogin does not reveal whether the name exists.
var errBadLogin = fmt.Errorf("%w: name or password is wrong", inspection.ErrUnauthenticated)

var errLoginQueue = fmt.Errorf("%w: too many logins from your address are waiting: try again", inspection.ErrOverloaded)

// LogIn returns the token of a new session, 256 random bits, and who it is for. It lasts until half an hour after its
// last call. from is the client's address without its port. Each address and each name, known or not, gets one attempt
// at a time, so a flood from one address is at most one attempt ahead of anybody else. ErrUnauthenticated;
// ErrOverloaded after 10 s in the queue of the address.
func (reg *Registry) LogIn(ctx context.Context, from, name, password string) (token string, who Principal, err error) {
	a, err := reg.users.authenticate(ctx, from, name, password)
	if err != nil {
		return "", Principal{}, err
	}
	return reg.users.startSession(ctx, a)
}

// authenticate checks a password when it is the turn of its address and its name.
func (users *userTable) authenticate(ctx context.Context, from, name, password string) (a Account, err error) {
	name = inspection.CleanName(name)
	queued, cancel := context.WithTimeoutCause(ctx, addressQueueTimeout, errLoginQueue)
	defer cancel()
	err = users.byAddress.run(queued, from, func() error {
		return users.byName.run(ctx, hashSecret(name), func() (err error) { // a digest, because a name may be long
			a, err = users.checkPassword(ctx, name, password)
			return err
		})
	})
	return a, err
}

func (users *userTable) checkPassword(ctx context.Context, name, password string) (Account, error) {
	a, ok := users.find(name)
	salt := a.Salt
	if !ok || a.Removed || len(password) > maxPasswordBytes {
		// hash anyway, so that timing does not reveal which accounts exist
		password = ""
		salt = make([]byte, saltBytes)
	}
	hash, err := users.hashPassword(ctx, password, salt)
	if err != nil {
		return Account{}, err
	}
	if !ok || a.Removed {
		return Account{}, errBadLogin
	}
	if subtle.ConstantTimeCompare(hash, a.Hash) != 1 {
		return Account{}, WrongPasswordError{Account: name}
	}
	return a, nil
}
