package access

import (
	"context"
	"crypto/subtle"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// CheckUser identifies the user of a gateway, by an account's password or by the key of that name. It starts no session.
// The ticket is for CheckTicket. A password is throttled as in LogIn, with its errors.
func (reg *Registry) CheckUser(
	ctx context.Context,
	from, name, password string,
) (who Principal, ticket string, err error) {
	name = inspection.CleanName(name)
	if k, ok := reg.validKey(name); ok && k.SHA256 == hashSecret(password) {
		return k.Principal, keyTicket(k), nil
	}
	a, err := reg.users.authenticate(ctx, from, name, password)
	if err != nil {
		return Principal{}, "", err
	}
	return a.Principal, accountTicket(a), nil
}

// CheckTicket returns the user that CheckUser gave a ticket, at any node. ErrUnauthenticated once the account has changed,
// or the key has ended.
func (reg *Registry) CheckTicket(name, ticket string) (Principal, error) {
	is := func(valid string) bool { return subtle.ConstantTimeCompare([]byte(valid), []byte(ticket)) == 1 }
	if k, ok := reg.validKey(name); ok && is(keyTicket(k)) {
		return k.Principal, nil
	}
	if a, ok := reg.users.find(name); ok && !a.Removed && is(accountTicket(a)) {
		return a.Principal, nil
	}
	return Principal{}, fmt.Errorf("%w: the account or key was changed: log in again", inspection.ErrUnauthenticated)
}

func (reg *Registry) validKey(name string) (Key, bool) {
	k, ok := reg.findKey(name)
	return k, ok && !k.Revoked && !k.expired()
}

func keyTicket(k Key) string { return hashSecret("ticket " + k.SHA256) }

// accountTicket uses the salt, which is new with each password and tells nothing about it.
func accountTicket(a Account) string { return hashSecret(fmt.Sprintf("ticket %x", a.Salt)) }
