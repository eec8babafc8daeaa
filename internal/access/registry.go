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
	// SaveSharedRecords stores each act that supersedes the stored one, and returns those that it stored.
	SaveSharedRecords(ctx context.Context, acts ...inspection.SharedRecord) ([]inspection.SharedRecord, error)
}

// Registry holds API keys, user accounts and login sessions. It is safe for concurrent use.
type Registry struct {
	log      *slog.Logger
	actTable // of keys
	users    *userTable

	mu       sync.Mutex
	keys     map[string]*keyEntry // by name
	byDigest map[string]*keyEntry // by SHA-256, including revoked keys
}

// keyEntry is a key with a context that is cancelled when the key expires or is revoked.
type keyEntry struct {
	Key
	valid  context.Context
	cancel context.CancelCauseFunc
}

// Open loads the keys and accounts. Close must be called.
func Open(ctx context.Context, store Store, log *slog.Logger) (*Registry, error) {
	b := &Registry{
		log:      log,
		keys:     map[string]*keyEntry{},
		byDigest: map[string]*keyEntry{},
		users:    newUserTable(store, log),
	}
	b.actTable = actTable{
		kind:  keyKind,
		store: store,
		apply: b.applyKey,
		acts:  map[string]inspection.SharedRecord{},
	}
	acts, err := store.SharedRecords(ctx)
	if err != nil {
		return nil, fmt.Errorf("read keys and accounts: %w", err)
	}
	b.load(acts)
	b.users.load(acts)
	return b, nil
}

// Close stops the expiry timers and ends all sessions.
func (b *Registry) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range b.byDigest {
		e.cancel(inspection.ErrClosed)
	}
	b.users.close()
	return nil
}

// SharedRecords returns the records of all keys and accounts, for synchronisation with other nodes.
func (b *Registry) SharedRecords() []inspection.SharedRecord {
	return append(b.all(), b.users.all()...)
}

// Merge applies the records from other nodes that supersede the local ones.
func (b *Registry) Merge(acts []inspection.SharedRecord) {
	b.merge(acts)
	b.users.merge(acts)
}

// applyKey activates a new version of a key and cancels the calls that use the old one.
func (b *Registry) applyKey(a inspection.SharedRecord) {
	b.mu.Lock()
	defer b.mu.Unlock()
	old := b.keys[a.Name]
	delete(b.keys, a.Name)
	k, err := keyOf(a)
	if err != nil {
		b.log.Error("a key is refused, because its record cannot be read", "key", a.Name, "err", err)
	} else {
		e := newEntry(k)
		b.keys[a.Name] = e
		b.byDigest[k.SHA256] = e
	}
	if old != nil {
		if old.SHA256 != k.SHA256 {
			delete(b.byDigest, old.SHA256)
		}
		old.cancel(fmt.Errorf("%w: the key of %s was revoked or replaced", inspection.ErrUnauthenticated, a.Name))
	}
}

func newEntry(k Key) *keyEntry {
	valid, end := context.WithCancelCause(context.Background())
	if k.Expires.IsZero() {
		return &keyEntry{Key: k, valid: valid, cancel: end}
	}
	valid, stop := context.WithDeadlineCause(valid, k.Expires, expired(k))
	return &keyEntry{
		Key:   k,
		valid: valid,
		cancel: func(cause error) {
			end(cause)
			stop()
		},
	}
}

func expired(k Key) error {
	return fmt.Errorf(
		"%w: the key of %s expired at %s: an admin makes a new one with 'assay keys create'",
		inspection.ErrUnauthenticated,
		k.Name,
		k.Expires.UTC().Format(time.RFC3339),
	)
}

// Identify returns a key's principal, and a context that is cancelled with a cause when the key becomes invalid.
// Surrounding white space is ignored. It returns ErrUnauthenticated for an unknown, expired or revoked key.
func (b *Registry) Identify(key string) (Principal, context.Context, error) {
	b.mu.Lock()
	e := b.byDigest[digest(key)]
	b.mu.Unlock()
	switch {
	case e == nil:
		return Principal{}, nil, fmt.Errorf("%w: this node does not know the key", inspection.ErrUnauthenticated)
	case e.Revoked:
		return Principal{}, nil, fmt.Errorf("%w: the key of %s was revoked", inspection.ErrUnauthenticated, e.Name)
	case e.expired():
		return Principal{}, nil, expired(e.Key)
	}
	return e.Principal, e.valid, nil
}

// Create generates a key for p. The key cannot be retrieved later. A zero expires means no expiry. It returns ErrExists
// if p already has a valid key.
func (b *Registry) Create(ctx context.Context, by string, p Principal, expires time.Time) (string, error) {
	if err := p.Validate(); err != nil {
		return "", err
	}
	if p.Role == Node {
		return "", fmt.Errorf(
			"%w: a node has no key, but a certificate: make it with 'assay certs issue'",
			inspection.ErrInvalid,
		)
	}
	if !expires.IsZero() && !time.Now().Before(expires) {
		return "", fmt.Errorf(
			"%w: the key would expire at %s, which is past",
			inspection.ErrInvalid,
			expires.UTC().Format(time.RFC3339),
		)
	}
	b.writeMu.Lock()
	defer b.writeMu.Unlock()
	if k, ok := b.find(p.Name); ok && !k.Revoked && !k.expired() {
		return "", fmt.Errorf(
			"%w: %s has a key: choose another name, or revoke that one first with 'assay keys revoke %s'",
			inspection.ErrExists,
			p.Name,
			p.Name,
		)
	}
	key := newKey()
	if err := b.record(
		ctx,
		by,
		p.Name,
		Key{
			Principal: p,
			Created:   now(),
			Expires:   expires.UTC(),
			SHA256:    digest(key),
		},
	); err != nil {
		return "", err
	}
	return key, nil
}

// Revoke invalidates a key and cancels the calls that use it. It is idempotent, and returns ErrNotFound for an unknown
// name.
func (b *Registry) Revoke(ctx context.Context, by, name string) error {
	b.writeMu.Lock()
	defer b.writeMu.Unlock()
	k, ok := b.find(name)
	if !ok {
		return fmt.Errorf("key %q: %w: 'assay keys list' shows the existing ones", name, inspection.ErrNotFound)
	}
	if k.Revoked {
		return nil
	}
	k.Revoked = true
	return b.record(ctx, by, name, k)
}

// Keys returns all keys sorted by name, including revoked ones.
func (b *Registry) Keys() []Key {
	b.mu.Lock()
	defer b.mu.Unlock()
	keys := make([]Key, 0, len(b.keys))
	for _, e := range b.keys {
		keys = append(keys, e.Key)
	}
	slices.SortFunc(keys, func(x, y Key) int { return cmp.Compare(x.Name, y.Name) })
	return keys
}

// warnBefore is the notice period for key expiry. It suits a plant that stops only on holidays.
const warnBefore = 60 * 24 * time.Hour

// Warnings lists the keys that expire soon or have expired, which would stop a line.
func (b *Registry) Warnings() (warnings []string) {
	for _, k := range b.Keys() {
		if !k.Revoked && !k.Expires.IsZero() && time.Until(k.Expires) < warnBefore {
			warnings = append(
				warnings,
				fmt.Sprintf(
					"the key of %s (%s) expires at %s: make a new one, or revoke it with 'assay keys revoke %s'",
					k.Name,
					strings.TrimSpace(string(k.Role)+" "+strings.Join(k.Lines, ", ")),
					k.Expires.Format(time.RFC3339),
					k.Name,
				),
			)
		}
	}
	return warnings
}

func (b *Registry) find(name string) (Key, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.keys[name]; e != nil {
		return e.Key, true
	}
	return Key{}, false
}
