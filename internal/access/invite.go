package access

import (
	"crypto/rand"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// invitationTTL is how long a new node has to join by an invitation.
	invitationTTL = time.Hour
	// invitationPrefix marks the key of an invitation, so that an unknown one is refused with the right remedy.
	invitationPrefix = "invited_"
)

// Invite returns a single-use key with which a new node can join the cluster within an hour. It is kept in memory only,
// so neither a restart nor a restore can make a used one valid again.
func (reg *Registry) Invite() (key string, expires time.Time) {
	key = invitationPrefix + newKey()
	expires = time.Now().Add(invitationTTL)
	e := newKeyEntry(Key{
		Principal: Principal{Name: "invitation " + rand.Text()[:8], Role: Invited},
		Expires:   expires,
		SHA256:    hashSecret(key),
	})
	reg.mu.Lock()
	defer reg.mu.Unlock()
	reg.byDigest[e.SHA256] = e
	return key, expires
}

// RedeemInvitation consumes the invitation of that principal. It returns ErrUnauthenticated if it was used before.
func (reg *Registry) RedeemInvitation(name string) error {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	for digest, e := range reg.byDigest {
		if e.Role == Invited && e.Name == name {
			if err := checkInvitation(e); err != nil {
				return err
			}
			used := *e // others read e without the lock
			used.Revoked = true
			reg.byDigest[digest] = &used
			return nil
		}
	}
	return checkInvitation(nil)
}

// checkInvitation says why an invitation is not valid. e is nil for an unknown one.
func checkInvitation(e *keyEntry) error {
	var reason string
	switch {
	case e == nil:
		reason = "is unknown, because the inviting node has restarted"
	case e.Revoked:
		reason = "was used, and each is for one node"
	case e.expired():
		reason = "expired at " + e.Expires.UTC().Format(time.RFC3339)
	default:
		return nil
	}
	return fmt.Errorf("%w: the invitation %s: make another with 'assay cluster invite'",
		inspection.ErrUnauthenticated, reason)
}
