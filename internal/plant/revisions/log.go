package revisions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/store"
)

// Database is where revisions are committed. See the implementation, store.Store, for a description of the methods.
type Database interface {
	ConfigState(ctx context.Context) (store.ConfigState, error)
	RevisionDigests(ctx context.Context) (map[inspection.RevisionKey]string, error)
	Revision(ctx context.Context, k inspection.RevisionKey) (inspection.ConfigRevision, error)
	Attachment(ctx context.Context, digest string) ([]byte, error)
	AddRevisions(ctx context.Context, changes ...inspection.ConfigChange) ([]inspection.ConfigRevision, error)
	RestoreRevisions(ctx context.Context, lost ...inspection.ConfigRevision) error
	OpenedRestored() bool
}

// subject identifies the configuration item to which a series of revisions belongs.
type subject struct {
	kind inspection.RevisionKind
	name string
}

// Log is a node's copy of all configuration revisions, which can be read without the database. A Log is safe for
// concurrent use. Callers must not change the slices within a revision.
type Log struct {
	db   Database
	log  *slog.Logger
	copy diskCopy

	syncing sync.Mutex // syncing is held throughout Sync. It guards the next four fields.
	plant   string
	// stamp lets Sync return early if the database has not changed. It is the change marker that the last complete Sync
	// saw, or nil to force a full Sync.
	stamp *string
	seen  string                          // seen is the database's change marker at the start of the last Sync.
	saved map[inspection.RevisionKey]bool // the revisions that are in the disk copy

	submitting sync.Mutex // guards files, and is held while a file is submitted
	files      map[string]fileRecord

	mu       sync.RWMutex
	history  map[subject][]inspection.ConfigRevision // oldest first; the slices are copied on write
	warnings []inspection.Problem
	changed  syncutil.Broadcast
}

// Open reads the node's copy of the revisions from dir and synchronises it with the database in both directions. A copy
// made from another plant's database is ignored, so a node that joins a cluster does not import its old configuration.
func Open(ctx context.Context, db Database, dir string, log *slog.Logger) (*Log, error) {
	state, err := db.ConfigState(ctx)
	if err != nil {
		return nil, err
	}
	l := &Log{
		db:      db,
		log:     log,
		copy:    diskCopy{filepath.Join(dir, state.Plant)},
		plant:   state.Plant,
		saved:   map[inspection.RevisionKey]bool{},
		history: map[subject][]inspection.ConfigRevision{},
	}
	copied, damaged, err := l.copy.readRevisions()
	if err != nil {
		return nil, err
	}
	if damaged != nil {
		log.Warn("damaged files in the node's copy of the configuration are ignored", "error", damaged)
	}
	for _, r := range copied {
		l.saved[r.Key()] = true
	}
	l.publish(copied)
	if l.files, err = l.copy.readFileRecords(); err != nil {
		return nil, err
	}
	if db.OpenedRestored() {
		l.remember(restoredKey, fileRecord{Refused: "*"}) // persist the flag in case this start fails
	}
	return l, l.Sync(ctx)
}

// Changed returns a channel that is closed when the next revision arrives. Call it before reading the log, so that no
// change is missed.
func (l *Log) Changed() <-chan struct{} { return l.changed.Next() }

// History returns all revisions of one configuration item, such as a recipe, oldest first. The caller must not change
// the slice.
func (l *Log) History(kind inspection.RevisionKind, name string) []inspection.ConfigRevision {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.history[subject{kind, name}]
}

// Active returns the active revision of one configuration item, such as a recipe. For an unknown item, the result's
// Number is 0.
func (l *Log) Active(kind inspection.RevisionKind, name string) inspection.ConfigRevision {
	history := l.History(kind, name)
	if len(history) == 0 {
		return inspection.ConfigRevision{}
	}
	return history[len(history)-1]
}

// AllActive returns the active revision of every configuration item of the given kind, sorted by name.
func (l *Log) AllActive(kind inspection.RevisionKind) (all []inspection.ConfigRevision) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for s, history := range l.history {
		if s.kind == kind {
			all = append(all, history[len(history)-1])
		}
	}
	slices.SortFunc(all, func(a, b inspection.ConfigRevision) int {
		return strings.Compare(a.Name, b.Name)
	})
	return all
}

// Get returns one revision, or ErrNotFound. It queries the database only if this node has not seen the revision yet.
func (l *Log) Get(ctx context.Context, k inspection.RevisionKey) (inspection.ConfigRevision, error) {
	if r, ok := l.lookup(k); ok {
		return r, nil
	}
	return l.db.Revision(ctx, k)
}

func (l *Log) lookup(k inspection.RevisionKey) (inspection.ConfigRevision, bool) {
	history := l.History(k.Kind, k.Name)
	i, ok := search(history, k.Number)
	if !ok {
		return inspection.ConfigRevision{}, false
	}
	return history[i], true
}

func search(history []inspection.ConfigRevision, number int) (i int, found bool) {
	return slices.BinarySearchFunc(history, number, func(r inspection.ConfigRevision, number int) int {
		return cmp.Compare(r.Number, number)
	})
}

// Attachment returns the data of an attachment, from the node's copy or else from the database.
func (l *Log) Attachment(ctx context.Context, digest string) ([]byte, error) {
	if data, err := l.copy.readAttachment(digest); err == nil {
		return data, nil
	}
	return l.db.Attachment(ctx, digest)
}

// WithData returns r with the data of its attachments.
func (l *Log) WithData(ctx context.Context, r inspection.ConfigRevision) (_ inspection.ConfigRevision, err error) {
	r.Attachments = slices.Clone(r.Attachments)
	for i, a := range r.Attachments {
		if r.Attachments[i].Data, err = l.Attachment(ctx, a.Digest); err != nil {
			return r, fmt.Errorf("%s: %s: %w", r.Key(), a.Path, err)
		}
	}
	return r, nil
}

// Submit commits changes atomically and returns the resulting active revision for each. The revisions are in the log by
// the time it returns. A change with the same digest as the active revision is a no-op.
//
// The error wraps ErrStale if a change is not based on the active revision, and ErrNotReady if the database is
// unreachable.
func (l *Log) Submit(ctx context.Context, changes ...inspection.ConfigChange) ([]inspection.ConfigRevision, error) {
	return l.SubmitIf(ctx, nil, changes...)
}

// SubmitIf is like Submit, but submits only if check returns nil. A nil check is skipped. check may read the log; if
// any node then adds a revision before the commit, SubmitIf returns ErrStale.
func (l *Log) SubmitIf(
	ctx context.Context,
	check func() error,
	changes ...inspection.ConfigChange,
) ([]inspection.ConfigRevision, error) {
	l.syncing.Lock()
	defer l.syncing.Unlock()
	// Sync first, because a freshly restored database may lack the revision on which the change is based.
	if err := l.sync(ctx); err != nil {
		return nil, err
	}
	if check != nil {
		if err := check(); err != nil {
			return nil, err
		}
		changes = slices.Clone(changes)
		for i := range changes {
			changes[i].Stamp = l.seen
		}
	}
	active, err := l.db.AddRevisions(ctx, changes...)
	if err != nil {
		// The error may be a conflict with a revision that this node has not seen yet. Sync, so that the user can then
		// read that revision here.
		return nil, errors.Join(err, l.sync(ctx))
	}
	for i, r := range active {
		if !l.saved[r.Key()] {
			_ = l.save(ctx, r) // Ignore the error. The next Sync retries the save, and warns if it fails again.
		}
		active[i] = withoutData(r)
	}
	l.stamp = nil
	l.publish(active)
	return active, nil
}

func withoutData(r inspection.ConfigRevision) inspection.ConfigRevision {
	r.Attachments = slices.Clone(r.Attachments)
	for i := range r.Attachments {
		r.Attachments[i].Data = nil
	}
	return r
}

// Sync fetches revisions that other nodes have added, and writes back revisions that the database has lost. If nothing
// has changed, it costs a single query.
func (l *Log) Sync(ctx context.Context) error {
	l.syncing.Lock()
	defer l.syncing.Unlock()
	return l.sync(ctx)
}

func (l *Log) sync(ctx context.Context) error {
	state, err := l.db.ConfigState(ctx)
	switch {
	case err != nil:
		return err
	case state.Plant != l.plant:
		return fmt.Errorf("%w: the database was replaced by that of another plant: restore this plant's, "+
			"or restart the node to take the other's configuration", inspection.ErrRefused)
	case l.stamp != nil && *l.stamp == state.Stamp:
		return nil
	}
	l.seen = state.Stamp
	stored, err := l.db.RevisionDigests(ctx)
	if err != nil {
		return err
	}
	fetched, warnings, err := l.fetch(ctx, stored)
	if err != nil {
		return err
	}
	// Save the revisions to the local disk before using them, so that every revision used in production survives a
	// database restore. If saving fails, use them anyway: a full disk must not delay a stricter recipe.
	var errSave error
	for _, r := range slices.Concat(fetched, l.all()) {
		if !l.saved[r.Key()] {
			errSave = cmp.Or(errSave, l.save(ctx, r))
		}
	}
	l.publish(fetched)
	if errSave != nil {
		warnings = append(warnings, inspection.Problemf("CONFIGURATION_COPY_INCOMPLETE",
			"the node's copy of the configuration is incomplete: %v", errSave))
	}
	more, err := l.writeBack(ctx, stored)
	l.mu.Lock()
	l.warnings = append(warnings, more...)
	l.mu.Unlock()
	if err == nil && errSave == nil {
		l.stamp = &state.Stamp
	}
	return err
}

// fetch reads the revisions that the database has and l lacks. If l has a different revision under the same number,
// fetch reads the database's revision too, and returns a warning.
func (l *Log) fetch(
	ctx context.Context,
	stored map[inspection.RevisionKey]string,
) (fetched []inspection.ConfigRevision, warnings []inspection.Problem, err error) {
	for k, digest := range stored {
		own, ok := l.lookup(k)
		if ok && own.Digest == digest {
			continue
		}
		r, err := l.db.Revision(ctx, k)
		if err != nil {
			return nil, nil, err
		}
		fetched = append(fetched, r)
		if !ok {
			continue
		}
		delete(l.saved, k)
		warning := inspection.Problemf("REVISION_REPLACED",
			"the database lost %s (digest %.12s) and gave its number to another one: "+
				"check whether the change of %s must be repeated (%s)", k, own.Digest, own.Author, own.Reason).
			With("name", own.Name).With("author", own.Author)
		l.log.Error(warning.Text, "kept_in", l.copy.setAside(own))
		warnings = append(warnings, warning)
	}
	return fetched, warnings, nil
}

// writeBack restores revisions that the database has lost, using this node's copy. The map `stored` lists the revisions
// that the database still has. A revision whose attachments are lost cannot be restored, and yields a warning.
func (l *Log) writeBack(
	ctx context.Context,
	stored map[inspection.RevisionKey]string,
) (warnings []inspection.Problem, _ error) {
	all := l.all()
	// Write the newest first, so that other nodes never mistake an older revision for the active one.
	slices.SortFunc(all, func(a, b inspection.ConfigRevision) int {
		return cmp.Compare(b.Since, a.Since)
	})
	for _, r := range all {
		if _, ok := stored[r.Key()]; ok {
			continue
		}
		r, err := l.WithData(ctx, r)
		if errors.Is(err, inspection.ErrNotFound) {
			warnings = append(warnings, inspection.Problemf("REVISION_LOST",
				"the database lost a revision that this node cannot supply: "+
					"%v: start the other nodes, or apply it again", err))
			continue
		}
		if err == nil {
			err = l.db.RestoreRevisions(ctx, r)
		}
		if err != nil {
			return warnings, err
		}
		l.log.Warn("the database had lost a revision, and has it again",
			"kind", r.Kind, "name", r.Name, "revision", r.Number)
	}
	return warnings, nil
}

func (l *Log) all() []inspection.ConfigRevision {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return slices.Concat(slices.Collect(maps.Values(l.history))...)
}

// save writes a revision's attachments, and then the revision itself, to the node's disk. The caller must hold
// l.syncing.
func (l *Log) save(ctx context.Context, r inspection.ConfigRevision) (err error) {
	for _, a := range r.Attachments {
		if _, err := l.copy.readAttachment(a.Digest); err == nil {
			continue
		}
		if a.Data == nil {
			if a.Data, err = l.db.Attachment(ctx, a.Digest); err != nil {
				return err
			}
		}
		if err := l.copy.writeAttachment(a); err != nil {
			return err
		}
	}
	if err := l.copy.writeRevision(r); err != nil {
		return err
	}
	l.saved[r.Key()] = true
	return nil
}

// publish atomically adds revisions to the in-memory log, and notifies the goroutines that wait on Changed.
func (l *Log) publish(revisions []inspection.ConfigRevision) {
	if len(revisions) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range revisions {
		s := subject{r.Kind, r.Name}
		history := slices.Clone(l.history[s])
		if i, found := search(history, r.Number); found {
			history[i] = r
		} else {
			history = slices.Insert(history, i, r)
		}
		l.history[s] = history
	}
	l.changed.Notify()
}

// Warnings returns the problems that the last Sync found, each with its remedy.
func (l *Log) Warnings() []inspection.Problem {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return slices.Clone(l.warnings)
}
