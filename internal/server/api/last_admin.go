package api

import (
	"context"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

// controlSocket is inspection.Actor.From of a caller who is an admin without any credential.
const controlSocket = "control.sock"

// locksOut reports whether the caller would remove the only one of admins, which is their own. Whoever removes another's
// credential is an admin and stays one.
func locksOut(ctx context.Context, name string, admins []string) bool {
	return access.Caller(ctx).Name == name && inspection.ActorOf(ctx).From != controlSocket &&
		slices.Equal(admins, []string{name})
}

// administers reports whether a credential may manage credentials.
func administers(p access.Principal) bool { return p.Role == access.Admin && len(p.Lines) == 0 }

func (s *AccessService) adminAccounts() (names []string) {
	for _, a := range s.Credentials.Accounts() {
		if administers(a.Principal) {
			names = append(names, a.Name)
		}
	}
	return names
}

func (s *AccessService) adminKeys() (names []string) {
	for _, k := range s.Credentials.Keys() {
		if administers(k.Principal) && !k.Revoked && (k.Expires.IsZero() || time.Now().Before(k.Expires)) {
			names = append(names, k.Name)
		}
	}
	return names
}
