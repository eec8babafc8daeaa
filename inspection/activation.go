package inspection

import "time"

// ActivationKind says how a model's active version was changed.
type ActivationKind string

// The values of ActivationKind. These strings are stored in the database, and name actions in the audit log.
const (
	ActivationSet      ActivationKind = "activate"
	ActivationRollback ActivationKind = "rollback"
	// ActivationDeactivate means that the model's only version was removed, so that no version is active.
	ActivationDeactivate ActivationKind = "deactivate"
)

// Activation records a change to a model, usually a switch to another version. It is stored as JSON, in a Revision of
// kind RevisionActivation.
//
// Callers also use an Activation to add or remove a version. They set Model to the model's name and To to the version,
// name themselves in By, and give a Reason.
type Activation struct {
	Model      string         `json:"-"`
	Act        ActivationKind `json:"act"`
	From       string         `json:"from"`        // the previously active version, if any
	FromDigest string         `json:"from_digest"` // digest of From
	To         string         `json:"to"`          // the newly active version, if any
	Digest     string         `json:"digest"`      // digest of To
	// Warning names any running nodes that were not yet ready to run the model version when it was activated.
	Warning string `json:"warning,omitempty"`

	// Base is the revision that this entry replaces, and guards against concurrent changes.
	Base     int       `json:"-"`
	Revision int       `json:"-"` // the revision number of this entry
	At       time.Time `json:"-"`
	By       string    `json:"-"` // the requester's name
	Reason   string    `json:"-"`
}
