package access

import (
	"crypto/rand"
	"time"
)

// invitationLife is how long a new node has to join by an invitation.
const invitationLife = time.Hour

// Invite returns a key by which one new node may join the cluster, once, within an hour. It is kept in memory alone: a
// node that starts again has invited nobody.
func (b *Book) Invite() (key string, expires time.Time) {
	key, expires = newKey(), time.Now().Add(invitationLife)
	e := newEntry(Key{Principal: Principal{Name: "invitation " + rand.Text()[:8], Role: Invited}, Expires: expires, SHA256: digest(key)})
	b.mu.Lock()
	defer b.mu.Unlock()
	b.digest[e.SHA256] = e
	return key, expires
}

// Redeem uses an invitation up, and reports whether that was still to do.
func (b *Book) Redeem(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for sha, e := range b.digest {
		if e.Role == Invited && e.Name == name {
			delete(b.digest, sha)
			return true
		}
	}
	return false
}
