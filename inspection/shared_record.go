package inspection

import (
	"bytes"
	"cmp"
	"time"
)

// SharedRecord is the latest version of an administrative record that all nodes of a cluster share: an API key, a user
// account or a certificate. It is a row of the table shared_records.
type SharedRecord struct {
	Kind  string    `json:"Kind"`  // record type; determines the format of Body
	Name  string    `json:"Name"`  // unique within Kind
	Count int       `json:"Count"` // Count is the record's version number, starting at 1.
	By    string    `json:"By"`    // author of this version
	At    time.Time `json:"At"`
	Body  []byte    `json:"Body"`
	// Audit is an audit entry to save together with the record. It is set only on the node that made the change.
	Audit *AuditEntry `json:"-"`
}

// Supersedes reports whether `a` is a later version of the record than `b`. All nodes break ties between concurrent
// versions in the same way.
func (a SharedRecord) Supersedes(b SharedRecord) bool {
	return cmp.Or(
		cmp.Compare(a.Count, b.Count),
		a.At.Compare(b.At),
		cmp.Compare(a.By, b.By),
		bytes.Compare(a.Body, b.Body),
	) > 0
}

// NewerSharedRecords returns the records that are missing from `known`, or are newer than their version in `known`.
func NewerSharedRecords(records, known []SharedRecord) (newer []SharedRecord) {
	last := make(map[[2]string]SharedRecord, len(known))
	for _, a := range known {
		last[[2]string{a.Kind, a.Name}] = a
	}
	for _, a := range records {
		if b, ok := last[[2]string{a.Kind, a.Name}]; !ok || a.Supersedes(b) {
			newer = append(newer, a)
		}
	}
	return newer
}
