package inspection

import "time"

// ActivationKind is the operation that changed a model's active version, or the set of its versions.
type ActivationKind string

// The kinds of activation, as they are stored and sent.
const (
	ActivationSet        ActivationKind = "activate"
	ActivationRollback   ActivationKind = "rollback"
	ActivationDeactivate ActivationKind = "deactivate" // the only version was removed, so none is active
	ActivationAdd        ActivationKind = "add"        // version To was added, which activates nothing
	ActivationRemove     ActivationKind = "remove"     // version From was removed
)

// Activation is one entry of a model's history. As a request it names the target in Model and To, and the requester in
// By, Peer and Reason. Its JSON form is the Body of a Revision of the kind RevisionActivation.
type Activation struct {
	Model      string         `json:"-"`
	Act        ActivationKind `json:"act"`
	From       string         `json:"from"`        // the previous version; empty: none was active
	FromDigest string         `json:"from_digest"` // digest of From
	To         string         `json:"to"`          // empty: none is active
	Digest     string         `json:"digest"`      // digest of To
	Peer       string         `json:"peer"`        // the requester's network address
	// Warning names the running nodes that were not ready for the version when it became active.
	Warning string `json:"warning,omitempty"`
	// Recipes names those that were changed with it. All others kept their thresholds.
	Recipes []string `json:"recipes,omitempty"`

	// Base is, in a request, the revision that the requester knows as the active one. 0 means the one that is active
	// when the request arrives.
	Base     int       `json:"-"`
	Revision int       `json:"-"` // its number
	At       time.Time `json:"-"`
	By       string    `json:"-"` // the requester's name
	Reason   string    `json:"-"`
	Override bool      `json:"-"` // in a request, see draft.ReleaseRequest
}
