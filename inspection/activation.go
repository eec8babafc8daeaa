package inspection

import "time"

// ActivationKind is the operation that changed a model's active version.
type ActivationKind string

// The kinds of activation, as they are stored and sent.
const (
	ActivationSet      ActivationKind = "activate"
	ActivationRollback ActivationKind = "rollback"
	ActivationKeep     ActivationKind = "keep"   // a model's first push pins the version that was active by default
	ActivationRemove   ActivationKind = "remove" // the only version was removed, so none is active
)

// Activation is one recorded change of the active version of a model.
type Activation struct {
	Model  string         `json:"model"`
	Act    ActivationKind `json:"act"`
	From   string         `json:"from"`   // the previous version; empty: none was active
	To     string         `json:"to"`     // empty: none is active
	Digest string         `json:"digest"` // digest of To; empty if that version was broken or there is none
	// FromDigest is the digest of From. It is empty if it was not known when the activation was recorded.
	FromDigest string    `json:"from_digest"`
	At         time.Time `json:"at"`
	By         string    `json:"by"`   // the requester's name
	Peer       string    `json:"peer"` // the requester's network address
	Reason     string    `json:"reason"`
}

// Same reports whether two records are of one activation.
func (a Activation) Same(b Activation) bool {
	return a.Model == b.Model && a.To == b.To && a.Digest == b.Digest && a.At.Equal(b.At)
}
