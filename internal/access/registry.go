package access

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Store persists the records of keys and accounts.
type Store interface {
	// SharedRecords returns the latest version of each record.
	SharedRecords(ctx context.Context) ([]inspection.SharedRecord, error)
	// SaveSharedRecords writes each record that is newer than its stored version, and returns the records written.
	SaveSharedRecords(ctx context.Context, records ...inspection.SharedRecord) ([]inspection.SharedRecord, error)
}

// Registry holds API keys, user accounts and login sessions. It is safe for concurrent use.
type Registry struct {
	log         *slog.Logger
	recordTable // the records of the API keys
	users       *userTable

	mu       sync.Mutex
	keys     map[string]*keyEntry // by name
	byDigest map[string]*keyEntry // byDigest looks up a key by its SHA-256. It includes revoked keys.
}

// keyEntry is a key with a context that is cancelled when the key expires or is revoked.
type keyEntry struct {
	Key
	valid  context.Context
	cancel context.CancelCauseFunc
}

// Open loads the keys and accounts. The caller must call Close.
func Open(ctx context.Context, store Store, sessions SessionStore, log *slog.Logger) (*Registry, error) {
	reg := &Registry{
		log:      log,
		keys:     map[string]*keyEntry{},
		byDigest: map[string]*keyEntry{},
		users:    newUserTable(store, sessions, log),
	}
	reg.recordTable = recordTable{
		kind:    keyKind,
		store:   store,
		apply:   reg.applyKey,
		records: map[string]inspection.SharedRecord{},
	}
	records, err := store.SharedRecords(ctx)
	if err != nil {
		return nil, fmt.Errorf("read keys and accounts: %w", err)
	}
	reg.load(records)
	reg.users.load(records)
	return reg, nil
}

// Close stops the expiry timers and cancels the calls of all sessions. The stored sessions stay valid.
func (reg *Registry) Close() error {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	for _, e := range reg.byDigest {
		e.cancel(inspection.ErrClosed)
	}
	reg.users.close()
	return nil
}

// SharedRecords returns the records of all keys and accounts, for synchronisation with other nodes.
func (reg *Registry) SharedRecords() []inspection.SharedRecord {
	return append(reg.all(), reg.users.all()...)
}

// Merge applies changes to keys and accounts that were made on other nodes. A record is ignored unless it is newer than
// the local version.
func (reg *Registry) Merge(records []inspection.SharedRecord) {
	reg.merge(records)
	reg.users.merge(records)
}

// applyKey installs the API key in record a. If it replaces a key of the same name, calls authenticated with the old
// key are cancelled.
func (reg *Registry) applyKey(a inspection.SharedRecord) {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	old := reg.keys[a.Name]
	delete(reg.keys, a.Name)
	k, err := decodeKey(a)
	if err != nil {
		reg.log.Error("a key is refused, because its record cannot be read", "key", a.Name, "err", err)
	} else {
		e := newKeyEntry(k)
		reg.keys[a.Name] = e
		reg.byDigest[k.SHA256] = e
	}
	if old != nil {
		if old.SHA256 != k.SHA256 {
			delete(reg.byDigest, old.SHA256)
		}
		old.cancel(fmt.Errorf("%w: the key of %s was revoked or replaced", inspection.ErrUnauthenticated, a.Name))
	}
}

func newKeyEntry(k Key) *keyEntry {
	valid, end := context.WithCancelCause(context.Background())
	if k.Expires.IsZero() {
		return &keyEntry{Key: k, valid: valid, cancel: end}
	}
	valid, stop := context.WithDeadlineCause(valid, k.Expires, expiryError(k))
	return &keyEntry{
		Key:   k,
		valid: valid,
		cancel: func(cause error) {
			end(cause)
			stop()
		},
	}
}

func expiryError(k Key) error {
	return fmt.Errorf("%w: the key of %s expired at %s: an admin makes a new one with 'assay keys create'",
		inspection.ErrUnauthenticated, k.Name, k.Expires.UTC().Format(time.RFC3339))
}

// IdentifyKey returns a key's principal, and a context that is cancelled with a cause when the key becomes invalid.
// Surrounding white space is ignored. It returns ErrUnauthenticated for an unknown, expired or revoked key.
func (reg *Registry) IdentifyKey(key string) (Principal, context.Context, error) {
	reg.mu.Lock()
	e := reg.byDigest[hashSecret(key)]
	reg.mu.Unlock()
	if strings.HasPrefix(key, invitationPrefix) {
		if err := checkInvitation(e); err != nil {
			return Principal{}, nil, err
		}
	}
	switch {
	case e == nil:
		return Principal{}, nil, fmt.Errorf("%w: this node does not know the key", inspection.ErrUnauthenticated)
	case e.Revoked:
		return Principal{}, nil, fmt.Errorf("%w: the key of %s was revoked", inspection.ErrUnauthenticated, e.Name)
	case e.expired():
		return Principal{}, nil, expiryError(e.Key)
	}
	return e.Principal, e.valid, nil
}

// CreateKey generates an API key for p. The key cannot be retrieved later. If `expires` is the zero time, the key never
// expires. CreateKey returns ErrExists if p already has a valid key.
func (reg *Registry) CreateKey(ctx context.Context, by string, p Principal, expires time.Time) (string, error) {
	if err := p.Validate(); err != nil {
		return "", err
	}
	if p.Role == Node {
		return "", fmt.Errorf("%w: a node has no key, but a certificate: make it with 'assay certs issue'",
			inspection.ErrInvalid)
	}
	if !expires.IsZero() && !time.Now().Before(expires) {
		return "", fmt.Errorf("%w: the key would expire at %s, which is past",
			inspection.ErrInvalid, expires.UTC().Format(time.RFC3339))
	}
	reg.writeMu.Lock()
	defer reg.writeMu.Unlock()
	if k, ok := reg.findKey(p.Name); ok && !k.Revoked && !k.expired() {
		return "", fmt.Errorf(
			"%w: %s has a key: choose another name, or revoke that one first with 'assay keys revoke %s'",
			inspection.ErrExists, p.Name, p.Name,
		)
	}
	if err := checkNewName("key", p.Name, reg.validKeyNames()); err != nil {
		return "", err
	}
	key := newKey()
	err := reg.save(ctx, by, p.Name, Key{
		Principal: p,
		Created:   now(),
		Expires:   expires.UTC(),
		SHA256:    hashSecret(key),
	})
	if err != nil {
		return "", err
	}
	return key, nil
}

// RevokeKey invalidates a key and cancels the calls that use it. It is idempotent, and returns ErrNotFound for an
// unknown name.
func (reg *Registry) RevokeKey(ctx context.Context, by, name string) error {
	reg.writeMu.Lock()
	defer reg.writeMu.Unlock()
	k, ok := reg.findKey(name)
	if !ok {
		return fmt.Errorf("key %q: %w: 'assay keys list' shows the existing ones", name, inspection.ErrNotFound)
	}
	if k.Revoked {
		return nil
	}
	k.Revoked = true
	return reg.save(ctx, by, name, k)
}

// Keys returns all keys sorted by name, including revoked ones.
func (reg *Registry) Keys() []Key {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	keys := make([]Key, 0, len(reg.keys))
	for _, e := range reg.keys {
		keys = append(keys, e.Key)
	}
	slices.SortFunc(keys, func(x, y Key) int { return cmp.Compare(x.Name, y.Name) })
	return keys
}

// expiryWarningPeriod is how far in advance Assay warns that a key will expire. The period is long because some plants
// can replace a key only during a holiday shutdown.
const expiryWarningPeriod = 60 * 24 * time.Hour

// Warnings returns a message for each key that has expired or will expire soon. An expired key can stop a production
// line.
func (reg *Registry) Warnings() (warnings []inspection.Problem) {
	for _, k := range reg.Keys() {
		if !k.Revoked && !k.Expires.IsZero() && time.Until(k.Expires) < expiryWarningPeriod {
			warnings = append(
				warnings,
				inspection.Problemf(
					"KEY_EXPIRES",
					"the key of %s (%s) expires at %s: make a new one, or revoke it with 'assay keys revoke %s'",
					k.Name, strings.TrimSpace(string(k.Role)+" "+strings.Join(k.Lines, ", ")),
					k.Expires.Format(time.RFC3339), k.Name,
				).With("name", k.Name).With("until", k.Expires),
			)
		}
	}
	return warnings
}

func (reg *Registry) findKey(name string) (Key, bool) {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	if e := reg.keys[name]; e != nil {
		return e.Key, true
	}
	return Key{}, false
}
