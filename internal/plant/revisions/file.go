package revisions

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// FileState says how a file relates to the active revision.
type FileState int

// The states of a file.
const (
	// FileActive means that the file has the active revision's content.
	FileActive FileState = iota
	// FileOutdated means that the file is unchanged, but a newer revision has become active since.
	FileOutdated
	// FileIgnored means that the file was never used, because the database already had different content when this node
	// first read the file.
	FileIgnored
	// FileRefused means that an edit of the file was not applied, because it was based on an outdated revision.
	FileRefused
)

// FileStatus is the outcome of SubmitFile.
type FileStatus struct {
	State FileState
	Base  int // the revision that the file last matched, or 0
	// Active is the active revision of the recipe or settings section that the file defines.
	Active inspection.ConfigRevision
	Added  bool // the active revision was created by this call
	// Refused is true if this version of the file was passed to RefuseFile. It must then not be activated
	// automatically, but only by a person.
	Refused bool
}

// fileRecord is the state that a node persists for each submitted file, in order to detect edits.
type fileRecord struct {
	// Digest is the hash of the file's content when it was first read, or when it last matched the active revision. A
	// different hash means that the file has been edited.
	Digest string `json:"digest"`
	Base   int    `json:"base"` // the revision that the file last matched, or 0
	// Refused is the digest of an edit that was blocked. Only a person may make that edit active.
	Refused string `json:"held,omitempty"`
}

// restoredKey is the key of a marker in Log.files, which means that the map was restored from a backup.
// RefuseIfRestored clears the marker.
const restoredKey = "restored"

func fileKey(c inspection.ConfigChange) string { return fmt.Sprintf("%s/%s", c.Kind, c.Name) }

// RefuseFile marks a file's edit, c, as one that only a person may activate. The mark is stored on the node's disk, so
// that it survives a database restore.
//
// SubmitFile does not enforce the mark. Its caller must check FileStatus.Refused.
func (l *Log) RefuseFile(c inspection.ConfigChange) {
	l.submitting.Lock()
	defer l.submitting.Unlock()
	l.refuse(c)
}

// RefuseIfRestored marks the given configuration files as refused if the node's disk was just restored. The restore may
// have erased an earlier refusal, and the refused edit would then become active by itself.
//
// Only the first call after a restore has an effect. It skips kinds of file that have no revisions yet, as in a new
// installation.
func (l *Log) RefuseIfRestored(files []inspection.ConfigChange) {
	l.submitting.Lock()
	defer l.submitting.Unlock()
	if l.files[restoredKey].Refused == "" {
		return
	}
	for _, c := range files {
		if len(l.AllActive(c.Kind)) > 0 {
			l.refuse(c)
		}
	}
	l.remember(restoredKey, fileRecord{})
}

func (l *Log) refuse(c inspection.ConfigChange) {
	record := l.files[fileKey(c)]
	record.Refused = c.Digest
	l.remember(fileKey(c), record)
}

// SubmitFile adds a revision if a configuration file has been edited. The argument c contains the file's content. Call
// SubmitFile again whenever the file or the log changes. It needs the database only to add a revision.
//
// A file must not overwrite changes that were made elsewhere, so these rules apply:
//   - A file that is new to this node is used only if c.Name has no revision yet.
//   - An edit is used if the file matched the active revision before the edit. The node remembers this across restarts.
//   - An edit is also used if the file names the active revision in c.Base (see inspection.SplitBase).
//
// The optional function `check` is called before a revision is added, and can abort the submission with an error. After
// any error, the next call tries again.
func (l *Log) SubmitFile(ctx context.Context, c inspection.ConfigChange, check func() error) (FileStatus, error) {
	l.submitting.Lock()
	defer l.submitting.Unlock()
	key := fileKey(c)
	record := l.files[key]
	known := record.Digest != ""
	active := l.Active(c.Kind, c.Name)
	switch {
	case active.Number == 0:
		c.Base = 0
	case !known:
		record = fileRecord{Digest: c.Digest, Base: l.lastWithDigest(c)}
	case c.Base != active.Number:
		c.Base = record.Base
	}
	edited := active.Number == 0 || record.Digest != c.Digest
	status := FileStatus{Active: active, Refused: edited && record.Refused == c.Digest}
	if edited && c.Base == active.Number && c.Digest != active.Digest {
		added, err := l.checkAndSubmit(ctx, c, check)
		if err != nil && !errors.Is(err, inspection.ErrStale) {
			return status, err
		}
		status.Added = err == nil
		if status.Active = l.Active(c.Kind, c.Name); status.Added {
			record = fileRecord{Digest: c.Digest, Base: added.Number}
		} else if !known { // another node submitted its file first
			record = fileRecord{Digest: c.Digest}
		}
	}
	switch {
	case c.Digest == status.Active.Digest:
		record = fileRecord{Digest: c.Digest, Base: status.Active.Number}
	case c.Digest != record.Digest:
		status.State = FileRefused
	case record.Base == 0:
		status.State = FileIgnored
	default:
		status.State = FileOutdated
	}
	status.Base = record.Base
	l.remember(key, record)
	return status, nil
}

func (l *Log) checkAndSubmit(
	ctx context.Context,
	c inspection.ConfigChange,
	check func() error,
) (inspection.ConfigRevision, error) {
	if check != nil {
		if err := check(); err != nil {
			return inspection.ConfigRevision{}, err
		}
	}
	active, err := l.Submit(inspection.WithActor(ctx, inspection.Actor{From: "file"}), c)
	if err != nil {
		return inspection.ConfigRevision{}, err
	}
	return active[0], nil
}

// lastWithDigest returns the number of the latest revision with the change's content, or 0.
func (l *Log) lastWithDigest(c inspection.ConfigChange) int {
	for _, r := range slices.Backward(l.History(c.Kind, c.Name)) {
		if r.Digest == c.Digest {
			return r.Number
		}
	}
	return 0
}

// remember saves a note of which revision a configuration file matches. If saving fails, it only logs a warning. That
// is safe: without the note, an edit of the file may be refused or ignored after a restart, but is never wrongly
// applied.
func (l *Log) remember(key string, record fileRecord) {
	if l.files[key] == record {
		return
	}
	l.files[key] = record
	if err := l.copy.writeJSON(fileRecords, l.files); err != nil {
		l.log.Warn("the node cannot note which revision a file matches", "file_of", key, "error", err)
	}
}

// Explain says in one line why the file is not the active revision, and what to do. It returns "" for FileActive. The
// argument `export` is the command that writes the active revision into the file.
func (s FileStatus) Explain(file, export string) string {
	active := fmt.Sprintf("%s (%s: %s)", s.Active.Key(), s.Active.Author, s.Active.Reason)
	switch s.State {
	case FileActive:
		return ""
	case FileOutdated:
		return fmt.Sprintf("%s contains revision %d, and %s is active: before you edit it, run '%s'",
			file, s.Base, active, export)
	case FileIgnored:
		return fmt.Sprintf("%s is not used, because the plant already had other content, now %s: "+
			"run '%s', and edit that", file, active, export)
	default:
		return fmt.Sprintf("the edit of %s is refused, because it is not based on %s: "+
			"keep a copy, run '%s', and repeat the edit", file, active, export)
	}
}
