package access

import (
	"crypto/rand"
	"time"
)

// invitationTTL is how long a new node has to join by an invitation.
const invitationTTL = time.Hour

// Invite returns a single-use key with which a new node can join the cluster within an hour. It is kept in memory only,
// so a restart invalidates it.
func (b *Registry) Invite() (key string, expires time.Time) {
	key = newKey()
	expires = time.Now().Add(invitationTTL)
	e := newEntry(
		Key{
			Principal: Principal{Name: "invitation " + rand.Text()[:8], Role: Invited},
			Expires:   expires,
			SHA256:    digest(key),
		},
	)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.byDigest[e.SHA256] = e
	return key, expires
}

// Redeem consumes an invitation, and reports whether it was still unused.
func (b *Registry) Redeem(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for sha, e := range b.byDigest {
		if e.Role == Invited && e.Name == name {
			delete(b.byDigest, sha)
			return true
		}
	}
	return false
}
