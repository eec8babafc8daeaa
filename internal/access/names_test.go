package access_test

import (
	"errors"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

func TestANewNameCannotBeTakenForAnother(t *testing.T) {
	reg, _ := openRegistry(t, t.TempDir())
	for _, c := range []struct {
		name string
		want error
	}{
		{"olga", nil},
		{"Olga", inspection.ErrExists},
		{"ｏｌｇａ", inspection.ErrExists},
		{"key:olga", inspection.ErrInvalid},
		{"Certificate:olga", inspection.ErrInvalid},
	} {
		who := access.Principal{Name: c.name, Role: access.Viewer}
		accountErr := reg.AddAccount(t.Context(), "test", who, "her password")
		_, keyErr := reg.CreateKey(t.Context(), "test", who, time.Time{})
		if !errors.Is(accountErr, c.want) || !errors.Is(keyErr, c.want) {
			t.Errorf("%s: got %v for the account and %v for the key, want %v", c.name, accountErr, keyErr, c.want)
		}
	}
}
