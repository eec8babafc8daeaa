package inspection

import "time"

// ActivationKind says how a model's versions were changed, for example by activating or removing a version.
type ActivationKind string

// The values of ActivationKind. These strings are stored in the database and sent over the API.
const (
	ActivationSet      ActivationKind = "activate"
	ActivationRollback ActivationKind = "rollback"
	// ActivationDeactivate means that the model's only version was removed, so that no version is active.
	ActivationDeactivate ActivationKind = "deactivate"
	// ActivationAdd means that the version in Activation.To was added, but not activated.
	ActivationAdd ActivationKind = "add"
	// ActivationRemove means that the version in Activation.From was removed.
	ActivationRemove ActivationKind = "remove"
)

// Activation records a change to a model, usually a switch to another version. It is stored as JSON, in a Revision of
// kind RevisionActivation.
//
// Callers also use an Activation to add or remove a version. They set Model to the model's name and To to the version,
// identify themselves in By and Peer, and give a Reason.
type Activation struct {
	Model      string         `json:"-"`
	Act        ActivationKind `json:"act"`
	From       string         `json:"from"`        // the previously active version, if any
	FromDigest string         `json:"from_digest"` // digest of From
	To         string         `json:"to"`          // the newly active version, if any
	Digest     string         `json:"digest"`      // digest of To
	Peer       string         `json:"peer"`        // the requester's network address
	// Warning names any running nodes that were not yet ready to run the model version when it was activated.
	Warning string `json:"warning,omitempty"`
	// Recipes lists the recipes that were updated together with the model version. All other recipes kept their
	// thresholds.
	Recipes []string `json:"recipes,omitempty"`

	// Base is the revision that this entry replaces, and guards against concurrent changes.
	Base     int       `json:"-"`
	Revision int       `json:"-"` // the revision number of this entry
	At       time.Time `json:"-"`
	By       string    `json:"-"` // the requester's name
	Reason   string    `json:"-"`
	// Override requests that the model version be activated even if the release gate blocks it. It is set only in
	// requests.
	Override bool `json:"-"`
}
