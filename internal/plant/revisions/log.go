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

// Database is where revisions are committed. store.Store implements it, and documents the methods.
type Database interface {
	ConfigState(ctx context.Context) (store.ConfigState, error)
	RevisionDigests(ctx context.Context) (map[inspection.RevisionKey]string, error)
	Revision(ctx context.Context, k inspection.RevisionKey) (inspection.Revision, error)
	Attachment(ctx context.Context, digest string) ([]byte, error)
	AddRevisions(ctx context.Context, changes ...inspection.ConfigChange) ([]inspection.Revision, error)
	RestoreRevisions(ctx context.Context, lost ...inspection.Revision) error
	OpenedRestored() bool
}

// subject is what a series of revisions is about.
type subject struct {
	kind inspection.RevisionKind
	name string
}

// Log is a node's view of all revisions. Reading it needs no database. It is safe for concurrent use. Callers must not
// change the slices within a revision.
type Log struct {
	db   Database
	log  *slog.Logger
	copy diskCopy

	syncing sync.Mutex // guards the next four, and is held while Sync talks to the database
	plant   string
	stamp   *string                         // of the last complete Sync; nil: there was none
	seen    string                          // the stamp that the last Sync began with
	saved   map[inspection.RevisionKey]bool // those in the copy

	submitting sync.Mutex // guards files, and is held while a file is submitted
	files      map[string]fileRecord

	mu       sync.RWMutex
	history  map[subject][]inspection.Revision // the oldest first; a slice is replaced, never changed
	warnings []string
	changed  syncutil.Broadcast
}

// Open reads the node's copy in dir, and brings it and the database up to date with each other. It ignores the copy of
// another plant's database, so a node that joins a cluster brings nothing along.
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
		history: map[subject][]inspection.Revision{},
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
		l.remember(restoredKey, fileRecord{Refused: "*"}) // on disk, because this start may fail
	}
	return l, l.Sync(ctx)
}

// Changed returns a channel that is closed when the next revision arrives. Take it before reading.
func (l *Log) Changed() <-chan struct{} { return l.changed.Next() }

// History returns the revisions of one name, the oldest first. The caller must not change the slice.
func (l *Log) History(kind inspection.RevisionKind, name string) []inspection.Revision {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.history[subject{kind, name}]
}

// Active returns the active revision of one name. If there is none, its Number is 0.
func (l *Log) Active(kind inspection.RevisionKind, name string) inspection.Revision {
	history := l.History(kind, name)
	if len(history) == 0 {
		return inspection.Revision{}
	}
	return history[len(history)-1]
}

// AllActive returns the active revision of each name of a kind, sorted by name.
func (l *Log) AllActive(kind inspection.RevisionKind) (all []inspection.Revision) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for s, history := range l.history {
		if s.kind == kind {
			all = append(all, history[len(history)-1])
		}
	}
	slices.SortFunc(all, func(a, b inspection.Revision) int {
		return strings.Compare(a.Name, b.Name)
	})
	return all
}

// Get returns one revision, or ErrNotFound. It asks the database for one that this node has not seen yet.
func (l *Log) Get(ctx context.Context, k inspection.RevisionKey) (inspection.Revision, error) {
	if r, ok := l.lookup(k); ok {
		return r, nil
	}
	return l.db.Revision(ctx, k)
}

func (l *Log) lookup(k inspection.RevisionKey) (inspection.Revision, bool) {
	history := l.History(k.Kind, k.Name)
	i, ok := search(history, k.Number)
	if !ok {
		return inspection.Revision{}, false
	}
	return history[i], true
}

func search(history []inspection.Revision, number int) (i int, found bool) {
	return slices.BinarySearchFunc(history, number, func(r inspection.Revision, number int) int {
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
func (l *Log) WithData(ctx context.Context, r inspection.Revision) (_ inspection.Revision, err error) {
	r.Attachments = slices.Clone(r.Attachments)
	for i, a := range r.Attachments {
		if r.Attachments[i].Data, err = l.Attachment(ctx, a.Digest); err != nil {
			return r, fmt.Errorf("%s: %s: %w", r.Key(), a.Path, err)
		}
	}
	return r, nil
}

// Submit commits changes, all or none, and returns the active revision of each. The log has them when it returns. A
// change with the active revision's digest adds nothing.
//
// ErrStale: a change is not based on the active revision. ErrNotReady: the database does not answer.
func (l *Log) Submit(ctx context.Context, changes ...inspection.ConfigChange) ([]inspection.Revision, error) {
	return l.SubmitIf(ctx, nil, changes...)
}

// SubmitIf is Submit with a check, which may read the log and whose error is returned. Unless check is nil, no revision
// of any name comes between it and the commit, from any node: if one does, the error is ErrStale.
func (l *Log) SubmitIf(
	ctx context.Context,
	check func() error,
	changes ...inspection.ConfigChange,
) ([]inspection.Revision, error) {
	l.syncing.Lock()
	defer l.syncing.Unlock()
	// A database that was just restored must first get back what the change may be based on.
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
		return nil, errors.Join(err, l.sync(ctx)) // so that the author can export the revision that was first
	}
	for i, r := range active {
		if !l.saved[r.Key()] {
			_ = l.save(ctx, r) // the next Sync tries again, and warns
		}
		active[i] = withoutData(r)
	}
	l.stamp = nil
	l.publish(active)
	return active, nil
}

func withoutData(r inspection.Revision) inspection.Revision {
	r.Attachments = slices.Clone(r.Attachments)
	for i := range r.Attachments {
		r.Attachments[i].Data = nil
	}
	return r
}

// Sync reads the revisions that other nodes added, and writes back those that the database lost. If nothing changed, it
// takes one statement.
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
	// A revision is copied before it is used, so that no result names one that a restore could lose. But a full disk
	// must not keep a stricter recipe from taking effect.
	var errSave error
	for _, r := range slices.Concat(fetched, l.all()) {
		if !l.saved[r.Key()] {
			errSave = cmp.Or(errSave, l.save(ctx, r))
		}
	}
	l.publish(fetched)
	if errSave != nil {
		warnings = append(warnings, fmt.Sprintf("the node's copy of the configuration is incomplete: %v", errSave))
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

// fetch reads the stored revisions that the log lacks. Where both have other content under one number, the database's
// counts.
func (l *Log) fetch(
	ctx context.Context,
	stored map[inspection.RevisionKey]string,
) (fetched []inspection.Revision, warnings []string, err error) {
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
		warning := fmt.Sprintf("the database lost %s (digest %.12s) and gave its number to another one: "+
			"check whether the change of %s must be repeated (%s)", k, own.Digest, own.Author, own.Reason)
		l.log.Error(warning, "kept_in", l.copy.setAside(own))
		warnings = append(warnings, warning)
	}
	return fetched, warnings, nil
}

// writeBack stores the log's revisions that are not among stored. The warnings name those that this node cannot supply.
func (l *Log) writeBack(ctx context.Context, stored map[inspection.RevisionKey]string) (warnings []string, _ error) {
	all := l.all()
	// The latest first: no other node may take an older one for the active one meanwhile.
	slices.SortFunc(all, func(a, b inspection.Revision) int {
		return cmp.Compare(b.Since, a.Since)
	})
	for _, r := range all {
		if _, ok := stored[r.Key()]; ok {
			continue
		}
		r, err := l.WithData(ctx, r)
		if errors.Is(err, inspection.ErrNotFound) {
			warnings = append(warnings, fmt.Sprintf("the database lost a revision that this node cannot supply: "+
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

func (l *Log) all() []inspection.Revision {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return slices.Concat(slices.Collect(maps.Values(l.history))...)
}

// save adds a revision to the copy, its attachments first. syncing is held.
func (l *Log) save(ctx context.Context, r inspection.Revision) (err error) {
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

// publish makes revisions visible, all at once.
func (l *Log) publish(revisions []inspection.Revision) {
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

// Warnings says what the last Sync found wrong, each with its remedy.
func (l *Log) Warnings() []string {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return slices.Clone(l.warnings)
}
