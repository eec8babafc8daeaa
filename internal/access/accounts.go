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
	Hash    []byte    `json:"hash,omitempty"` // Hash is the argon2id hash of the password.
	// CreatedBy preserves the name of the account's creator once a password change has overwritten By. Until then it is
	// empty.
	CreatedBy string `json:"created_by,omitempty"`

	By string    `json:"-"` // By names who last changed the account.
	At time.Time `json:"-"`
}

// Creator returns who created the account. The result is not reliable for a removed account.
func (a Account) Creator() string { return cmp.Or(a.CreatedBy, a.By) }

const (
	accountKind = "account"
	// minPasswordChars and maxPasswordBytes are the only rules for a password, as NIST SP 800-63B advises.
	minPasswordChars = 8
	maxPasswordBytes = 1000
	// maxNameDelay is the longest login delay after wrong passwords for one user name. Accounts are never locked,
	// because an operator must always be able to log in.
	maxNameDelay = 5 * time.Second
	// maxAddressDelay is the longest delay imposed on an IP address after failed logins. The delay limits the CPU cost
	// of a login flood, but must be short, because all users behind a proxy share one address.
	maxAddressDelay = time.Second
	// addressQueueTimeout is how long a login attempt may wait for earlier attempts from the same address.
	addressQueueTimeout = 10 * time.Second
)

// These argon2id parameters follow the low-memory recommendation of RFC 9106, section 4. They use one thread instead of
// four, to leave the CPU cores free for inference.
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
	log *slog.Logger
	// hashing is a semaphore that allows one password hash at a time. Each hash uses a core and 64 MiB for 0.1 s, which
	// slows down inference.
	hashing chan struct{}

	byName, byAddress *throttle

	// shared stores sessions in the database.
	shared SessionStore
	// lookingUp allows one database lookup at a time, because unauthenticated callers can trigger lookups.
	lookingUp chan struct{}

	mu       sync.Mutex
	accounts map[string]Account
	sessions map[string]*session // sessions is keyed by the SHA-256 of the session token.
	// loggedOut contains the digests of logged-out sessions that have not yet been deleted from the database.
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

// applyAccount updates the cached account from a new version of its record. It also logs the user out of all sessions.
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

// AddAccount creates an account that logs in with a password. It returns ErrExists if the name is taken, and ErrInvalid
// if the principal or password is not acceptable.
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
	if err := checkNewName("account", who.Name, reg.accountNames()); err != nil {
		return err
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

// Accounts returns the accounts, sorted by name. Removed accounts and password hashes are left out.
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

// errBadLogin is returned for both a wrong name and a wrong password, so that it does not reveal which accounts exist.
var errBadLogin = fmt.Errorf("%w: name or password is wrong", inspection.ErrUnauthenticated)

var errLoginQueue = fmt.Errorf("%w: too many logins from your address are waiting: try again", inspection.ErrOverloaded)

// LogIn checks a password and starts a session. It returns the session's token (256 random bits) and principal. The
// session expires after half an hour without a call. The argument `from` is the client's address without the port.
//
// Attempts run one at a time for each address and for each name, even an unknown name. A flood from one address
// therefore delays other users by at most one attempt. LogIn returns ErrUnauthenticated for a wrong name or password.
// It returns ErrOverloaded after waiting 10 s for other attempts from the same address.
func (reg *Registry) LogIn(ctx context.Context, from, name, password string) (token string, who Principal, err error) {
	a, err := reg.users.authenticate(ctx, from, name, password)
	if err != nil {
		return "", Principal{}, err
	}
	return reg.users.startSession(ctx, a)
}

// authenticate checks a password, subject to the throttles for the client's address and the account name.
func (users *userTable) authenticate(ctx context.Context, from, name, password string) (a Account, err error) {
	name = inspection.CleanName(name)
	queued, cancel := context.WithTimeoutCause(ctx, addressQueueTimeout, errLoginQueue)
	defer cancel()
	err = users.byAddress.run(queued, from, func() error {
		// The throttle is keyed by a hash, because the name may be very long.
		return users.byName.run(ctx, hashSecret(name), func() (err error) {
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
