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
	// FileOutdated means that the file was not edited, and another revision has replaced its content.
	FileOutdated
	// FileIgnored means that the database had other content when this node first read the file.
	FileIgnored
	// FileRefused means that the file was edited, but not on the basis of the active revision.
	FileRefused
)

// FileStatus is the outcome of SubmitFile.
type FileStatus struct {
	State   FileState
	Base    int                 // the revision that the file last matched; 0: none
	Active  inspection.Revision // of the file's name
	Added   bool                // this call made the active revision
	Refused bool                // only a person may release the file's content: see RefuseFile
}

// fileRecord is what a node remembers of the file for one name.
type fileRecord struct {
	Digest  string `json:"digest"`         // when it was first read, or last matched a revision
	Base    int    `json:"base"`           // that revision; 0: none
	Refused string `json:"held,omitempty"` // the digest of a content that only a person may release
}

// restoredKey names no file. Its record says that the others are from a backup, until RefuseIfRestored.
const restoredKey = "restored"

func fileKey(c inspection.ConfigChange) string { return fmt.Sprintf("%s/%s", c.Kind, c.Name) }

// RefuseFile notes on the node's disk that a file's content was refused, so that a restore of the database does not
// lose that. The caller of SubmitFile enforces it.
func (l *Log) RefuseFile(c inspection.ConfigChange) {
	l.submitting.Lock()
	defer l.submitting.Unlock()
	l.refuse(c)
}

// RefuseIfRestored is RefuseFile at its first call after the node's disk was restored too. Any of the files may then
// have been refused. A backup without any revision of their kind is like a new plant, which takes its files.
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

// SubmitFile tells the log what a file on this node holds. Call it again whenever the file or the log changes. It needs
// the database only to add a revision.
//
// A file that this node has never read submits only a name that the database lacks. A later edit is based on the
// revision that the file last matched, also across restarts. c.Base is that of inspection.SplitBase, and counts if it
// names the active revision. An unchanged file changes nothing.
//
// check may be nil. It is called before a revision is added, and its error is returned. After any error the file counts
// as not submitted, so the next call tries again.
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
		} else if !known { // another node was first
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
) (inspection.Revision, error) {
	if check != nil {
		if err := check(); err != nil {
			return inspection.Revision{}, err
		}
	}
	active, err := l.Submit(inspection.WithActor(ctx, inspection.Actor{From: "file"}), c)
	if err != nil {
		return inspection.Revision{}, err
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

// remember saves a file's record. If that fails, an edit after the next start is refused or ignored, never misapplied.
func (l *Log) remember(key string, record fileRecord) {
	if l.files[key] == record {
		return
	}
	l.files[key] = record
	if err := l.copy.writeJSON(fileRecords, l.files); err != nil {
		l.log.Warn("the node cannot note which revision a file matches", "file_of", key, "error", err)
	}
}

// Explain says in one line why the file is not the active revision, and what to do. It is empty for FileActive. export
// is the command that writes the active revision into the file.
func (s FileStatus) Explain(file, export string) string {
	active := fmt.Sprintf("%s (%s: %s)", s.Active.Key(), s.Active.Author, s.Active.Reason)
	switch s.State {
	case FileActive:
		return ""
	case FileOutdated:
		return fmt.Sprintf("%s holds revision %d, and %s is active: before you edit it, run '%s'",
			file, s.Base, active, export)
	case FileIgnored:
		return fmt.Sprintf("%s is not used, because the plant already had other content, now %s: "+
			"run '%s', and edit that", file, active, export)
	default:
		return fmt.Sprintf("the edit of %s is refused, because it is not based on %s: "+
			"keep a copy, run '%s', and repeat the edit", file, active, export)
	}
}
