package access_test

import (
	"errors"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

func TestTicketHoldsUntilItsCredentialEnds(t *testing.T) {
	ctx := t.Context()
	reg, _ := openRegistry(t, t.TempDir())
	key, err := reg.CreateKey(ctx, "root", access.Principal{Name: "plc", Role: access.MES}, time.Time{})
	if err = errors.Join(err, reg.AddAccount(ctx, "root", anna, password)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := reg.CheckUser(ctx, "a", "nobody", key); !errors.Is(err, inspection.ErrUnauthenticated) {
		t.Errorf("a key under another name: got %v, want ErrUnauthenticated", err)
	}
	for _, user := range []struct {
		name, secret string
		role         access.Role
		end          func() error
	}{
		{"plc", key, access.MES, func() error { return reg.RevokeKey(ctx, "root", "plc") }},
		{"anna", password, anna.Role, func() error { return reg.ChangePassword(ctx, "b", "anna", password, "other horse") }},
	} {
		who, ticket, err := reg.CheckUser(ctx, "b", user.name, user.secret)
		if err != nil || who.Role != user.role {
			t.Fatalf("%s: got %+v, %v", user.name, who, err)
		}
		if who, err := reg.CheckTicket(user.name, ticket); err != nil || who.Role != user.role {
			t.Errorf("the ticket of %s: got %+v, %v", user.name, who, err)
		}
		if _, err := reg.CheckTicket(user.name, ticket[1:]); err == nil {
			t.Errorf("%s: a wrong ticket holds", user.name)
		}
		if err := user.end(); err != nil {
			t.Fatal(err)
		}
		if _, err := reg.CheckTicket(user.name, ticket); !errors.Is(err, inspection.ErrUnauthenticated) {
			t.Errorf("the ticket of %s after its end: got %v, want ErrUnauthenticated", user.name, err)
		}
		if _, _, err := reg.CheckUser(ctx, user.name, user.name, user.secret); err == nil {
			t.Errorf("the old secret of %s holds", user.name)
		}
	}
}
