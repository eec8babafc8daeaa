package access

import (
	"crypto/rand"
	"time"
)

// invitationTTL is how long a new node has to join by an invitation.
const invitationTTL = time.Hour

// Invite returns a single-use key with which a new node can join the cluster within an hour. It is kept in memory only,
// so a restart invalidates it.
func (reg *Registry) Invite() (key string, expires time.Time) {
	key = newKey()
	expires = time.Now().Add(invitationTTL)
	e := newKeyEntry(
		Key{
			Principal: Principal{Name: "invitation " + rand.Text()[:8], Role: Invited},
			Expires:   expires,
			SHA256:    hashSecret(key),
		},
	)
	reg.mu.Lock()
	defer reg.mu.Unlock()
	reg.byDigest[e.SHA256] = e
	return key, expires
}

// RedeemInvitation consumes an invitation, and reports whether it was still unused.
func (reg *Registry) RedeemInvitation(name string) bool {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	for sha, e := range reg.byDigest {
		if e.Role == Invited && e.Name == name {
			delete(reg.byDigest, sha)
			return true
		}
	}
	return false
}
