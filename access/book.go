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

// Ledger keeps acts on disk.
type Ledger interface {
	// Acts returns the last act of each thing.
	Acts(ctx context.Context) ([]inspection.Act, error)
	// RecordActs keeps each act that supersedes the one that is there, and returns those that it kept.
	RecordActs(ctx context.Context, acts ...inspection.Act) ([]inspection.Act, error)
}

// Book knows the keys, the accounts, and who is logged in. It is safe for concurrent use.
type Book struct {
	log      *slog.Logger
	register // of keys
	people   *people

	mu     sync.Mutex
	keys   map[string]*entry // by name
	digest map[string]*entry // by SHA-256, those that were revoked too
}

// entry is a key with what ends when it does.
type entry struct {
	Key
	valid context.Context
	end   context.CancelCauseFunc
}

// Open reads who may call. Close must be called.
func Open(ctx context.Context, ledger Ledger, log *slog.Logger) (*Book, error) {
	b := &Book{log: log, keys: map[string]*entry{}, digest: map[string]*entry{}, people: newPeople(ledger, log)}
	b.register = register{kind: keyKind, ledger: ledger, enter: b.enter, acts: map[string]inspection.Act{}}
	acts, err := ledger.Acts(ctx)
	if err != nil {
		return nil, fmt.Errorf("read who may call: %w", err)
	}
	b.take(acts)
	b.people.take(acts)
	return b, nil
}

// Close ends the timers of what expires.
func (b *Book) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range b.digest {
		e.end(inspection.ErrClosed)
	}
	b.people.close()
	return nil
}

// Acts returns what was decided, for other nodes to learn.
func (b *Book) Acts() []inspection.Act { return append(b.all(), b.people.all()...) }

// Learn puts acts of other nodes in force where they supersede those that are known here.
func (b *Book) Learn(acts []inspection.Act) {
	b.learn(acts)
	b.people.learn(acts)
}

// enter puts an act on a key in force. What was granted by an older one ends.
func (b *Book) enter(a inspection.Act) {
	b.mu.Lock()
	defer b.mu.Unlock()
	old := b.keys[a.Name]
	delete(b.keys, a.Name)
	k, err := keyOf(a)
	if err != nil {
		b.log.Error("a key is refused, because its record cannot be read", "key", a.Name, "err", err)
	} else {
		e := newEntry(k)
		b.keys[a.Name], b.digest[k.SHA256] = e, e
	}
	if old != nil {
		if old.SHA256 != k.SHA256 {
			delete(b.digest, old.SHA256)
		}
		old.end(fmt.Errorf("%w: the key of %s was revoked or replaced", inspection.ErrUnauthenticated, a.Name))
	}
}

func newEntry(k Key) *entry {
	valid, end := context.WithCancelCause(context.Background())
	if k.Expires.IsZero() {
		return &entry{Key: k, valid: valid, end: end}
	}
	valid, stop := context.WithDeadlineCause(valid, k.Expires, expired(k))
	return &entry{Key: k, valid: valid, end: func(cause error) {
		end(cause)
		stop()
	}}
}

func expired(k Key) error {
	return fmt.Errorf("%w: the key of %s expired at %s: an admin makes a new one with 'assay keys create'", inspection.ErrUnauthenticated, k.Name, k.Expires.UTC().Format(time.RFC3339))
}

// Identify returns whose key it is, and a context that ends, with the reason as its cause, when the key does. Blanks
// around the key do not count. ErrUnauthenticated where it is none, expired or was revoked.
func (b *Book) Identify(key string) (Principal, context.Context, error) {
	b.mu.Lock()
	e := b.digest[digest(key)]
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

// Create makes a key for p, and returns it: nobody can ask for it again. expires may be zero: it then holds until it is
// revoked. ErrExists where p has a key already.
func (b *Book) Create(ctx context.Context, by string, p Principal, expires time.Time) (string, error) {
	if err := p.Validate(); err != nil {
		return "", err
	}
	if p.Role == Node {
		return "", fmt.Errorf("%w: a node has no key, but a certificate: make it with 'assay certs issue'", inspection.ErrInvalid)
	}
	if !expires.IsZero() && !time.Now().Before(expires) {
		return "", fmt.Errorf("%w: the key would expire at %s, which is past", inspection.ErrInvalid, expires.UTC().Format(time.RFC3339))
	}
	b.deciding.Lock()
	defer b.deciding.Unlock()
	if k, ok := b.find(p.Name); ok && !k.Revoked && !k.expired() {
		return "", fmt.Errorf("%w: %s has a key: choose another name, or revoke that one first with 'assay keys revoke %s'", inspection.ErrExists, p.Name, p.Name)
	}
	key := newKey()
	if err := b.decide(ctx, by, p.Name, Key{Principal: p, Created: now(), Expires: expires.UTC(), SHA256: digest(key)}); err != nil {
		return "", err
	}
	return key, nil
}

// Revoke ends a key, and every call that goes by it. ErrNotFound where there is none of that name; one that was revoked
// stays so.
func (b *Book) Revoke(ctx context.Context, by, name string) error {
	b.deciding.Lock()
	defer b.deciding.Unlock()
	k, ok := b.find(name)
	if !ok {
		return fmt.Errorf("key %q: %w: 'assay keys list' shows those that there are", name, inspection.ErrNotFound)
	}
	if k.Revoked {
		return nil
	}
	k.Revoked = true
	return b.decide(ctx, by, name, k)
}

// Keys returns all keys by name, those that were revoked too.
func (b *Book) Keys() []Key {
	b.mu.Lock()
	defer b.mu.Unlock()
	keys := make([]Key, 0, len(b.keys))
	for _, e := range b.keys {
		keys = append(keys, e.Key)
	}
	slices.SortFunc(keys, func(x, y Key) int { return cmp.Compare(x.Name, y.Name) })
	return keys
}

// warnBefore is how long before its end a key is warned of: time enough for a plant that stands still only on holidays.
const warnBefore = 60 * 24 * time.Hour

// Warnings names the keys that end soon, and those that did: a line would stop with them.
func (b *Book) Warnings() (warnings []string) {
	for _, k := range b.Keys() {
		if !k.Revoked && !k.Expires.IsZero() && time.Until(k.Expires) < warnBefore {
			warnings = append(warnings, fmt.Sprintf("the key of %s (%s) expires at %s: make a new one, or revoke it with 'assay keys revoke %s'",
				k.Name, strings.TrimSpace(string(k.Role)+" "+strings.Join(k.Lines, ", ")), k.Expires.Format(time.RFC3339), k.Name))
		}
	}
	return warnings
}

func (b *Book) find(name string) (Key, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.keys[name]; e != nil {
		return e.Key, true
	}
	return Key{}, false
}
