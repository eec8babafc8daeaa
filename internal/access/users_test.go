package access_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

var anna = access.Principal{Name: "anna", Role: access.Reviewer, Lines: []string{"L3"}}

const password = "correct horse"

var quiet = slog.New(slog.DiscardHandler)

func TestAccountOutlivesARestartAndItsSessionDoesNot(t *testing.T) {
	dir := t.TempDir()
	b, done := open(t, dir)
	if err := b.AddAccount(t.Context(), "root", anna, password); err != nil {
		t.Fatal(err)
	}
	if err := b.AddAccount(t.Context(), "root", anna, password); !errors.Is(err, inspection.ErrExists) {
		t.Errorf("a second account of that name: got %v, want ErrExists", err)
	}
	token, who, err := b.LogIn(t.Context(), "10.0.0.1", "anna ", password) // a scanner's blank
	if err != nil || who.Role != access.Reviewer || !who.Sees("L3") || who.Sees("L4") {
		t.Fatalf("got %+v, %v, want anna with her line", who, err)
	}
	done()
	b, _ = open(t, dir)
	if _, _, err := b.Session(token); !errors.Is(err, inspection.ErrUnauthenticated) {
		t.Errorf("a session of before the restart: got %v, want ErrUnauthenticated", err)
	}
	if _, _, err := b.LogIn(t.Context(), "10.0.0.1", "anna", password); err != nil {
		t.Errorf("after a restart: got %v", err)
	}
	if all := b.Accounts(); len(all) != 1 || all[0].Name != "anna" || all[0].By != "root" || all[0].Hash != nil ||
		all[0].Salt != nil {
		t.Errorf("got %+v, want anna without her secrets", all)
	}
}

// An unknown name and a wrong password give the same error: nobody learns who has an account.
func TestFailedLoginsRevealNothing(t *testing.T) {
	b, _ := open(t, t.TempDir())
	if err := b.AddAccount(t.Context(), "root", anna, password); err != nil {
		t.Fatal(err)
	}
	var told []string
	for _, name := range []string{"anna", "nobody", ""} {
		_, _, err := b.LogIn(t.Context(), "10.0.0.1", name, "wrong horse")
		if !errors.Is(err, inspection.ErrUnauthenticated) {
			t.Fatalf("%q: got %v, want ErrUnauthenticated", name, err)
		}
		told = append(told, err.Error())
	}
	if told[0] != told[1] || told[0] != told[2] {
		t.Errorf("got %q, want the same for all", told)
	}
}

func TestAccountsAreForPeople(t *testing.T) {
	b, _ := open(t, t.TempDir())
	for what, tc := range map[string]struct {
		who      access.Principal
		password string
		says     string
	}{
		"a short password":   {anna, "horse", "8 or more"},
		"a long one":         {anna, strings.Repeat("x", 2000), "8 or more"},
		"a camera":           {access.Principal{Name: "top", Role: access.Camera}, password, "keys create"},
		"an MES":             {access.Principal{Name: "mes", Role: access.MES}, password, "keys create"},
		"an unknown role":    {access.Principal{Name: "x", Role: "boss"}, password, "reviewer"},
		"nobody":             {access.Principal{Role: access.Viewer}, password, "name"},
		"who has no key":     {access.Principal{Name: "x", Role: access.Local}, password, "reviewer"},
		"Chinese, too short": {anna, "正确的马", "4 characters"},
	} {
		if err := b.AddAccount(
			t.Context(),
			"root",
			tc.who,
			tc.password,
		); !errors.Is(err, inspection.ErrInvalid) ||
			!strings.Contains(err.Error(), tc.says) {
			t.Errorf("%s: got %v, want ErrInvalid that says %q", what, err, tc.says)
		}
	}
	if err := b.RemoveAccount(t.Context(), "root", "anna"); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("remove an account that there is not: got %v, want ErrNotFound", err)
	}
}

// ended waits for the end of a session and returns why.
func ended(valid context.Context, t *testing.T) error {
	t.Helper()
	select {
	case <-valid.Done():
		return context.Cause(valid)
	default:
		t.Error("the session goes on")
		return nil
	}
}

func TestSessionsEnd(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	for how, end := range map[string]func(b *access.Registry, token string) error{
		"log out": func(b *access.Registry, token string) error {
			b.LogOut(token)
			return nil
		},
		"the account removed": func(b *access.Registry, _ string) error { return b.RemoveAccount(t.Context(), "root", "anna") },
	} {
		b, _ := open(t, t.TempDir())
		if err := b.AddAccount(t.Context(), "root", anna, password); err != nil {
			t.Fatal(err)
		}
		token, _, err := b.LogIn(t.Context(), "10.0.0.1", "anna", password)
		if err != nil {
			t.Fatal(err)
		}
		_, valid, err := b.Session(token)
		if err != nil {
			t.Fatal(err)
		}
		if err := end(b, token); err != nil {
			t.Fatal(err)
		}
		_ = ended(valid, t)
		if _, _, err := b.Session(token); !errors.Is(err, inspection.ErrUnauthenticated) {
			t.Errorf("after %s: got %v, want ErrUnauthenticated", how, err)
		}
	}
}

// acts keeps acts in memory: nothing of a database may run in a bubble of time.
type acts struct{ kept []inspection.SharedRecord }

func (a *acts) SharedRecords(context.Context) ([]inspection.SharedRecord, error) { return a.kept, nil }

func (a *acts) SaveSharedRecords(
	_ context.Context,
	more ...inspection.SharedRecord,
) ([]inspection.SharedRecord, error) {
	a.kept = append(a.kept, more...)
	return more, nil
}

// A session lasts while it is used. Wrong passwords make the next try wait, and never lock anybody out.
func TestSessionTimeoutAndLoginBackoff(t *testing.T) {
	if testing.Short() {
		t.Skip("hashes many passwords")
	}
	synctest.Test(t, func(t *testing.T) {
		b, err := access.Open(t.Context(), &acts{}, quiet)
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		if err := b.AddAccount(t.Context(), "root", anna, password); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		for range 12 {
			if _, _, err := b.LogIn(t.Context(), "10.0.0.1", "anna", "wrong horse"); err == nil {
				t.Fatal("a wrong password is taken")
			}
		}
		token, _, err := b.LogIn(t.Context(), "10.0.0.1", "anna", password)
		if took := time.Since(began); err != nil || took < 20*time.Second || took > time.Minute {
			t.Errorf(
				"after 12 wrong passwords: got %v after %v, want the right one taken after 20 s to a minute",
				err,
				took,
			)
		}
		began = time.Now()
		if _, _, err := b.LogIn(t.Context(), "10.0.0.1", "anna", password); err != nil || time.Since(began) > 0 {
			t.Errorf("after a right one: got %v after %v, want no waiting", err, time.Since(began))
		}
		_, valid, err := b.Session(token)
		if err != nil {
			t.Fatal(err)
		}
		for range 10 {
			time.Sleep(20 * time.Minute)
			if _, _, err = b.Session(token); err != nil {
				t.Fatalf("a session that is used: got %v", err)
			}
		}
		time.Sleep(31 * time.Minute)
		synctest.Wait()
		if why := ended(
			valid,
			t,
		); !errors.Is(why, inspection.ErrUnauthenticated) ||
			!strings.Contains(why.Error(), "30m") {
			t.Errorf("after half an hour without a call: got %v, want that it says so", why)
		}
	})
}

// Nodes learn of accounts as of keys.
func TestAccountsAreMerged(t *testing.T) {
	here, _ := open(t, t.TempDir())
	there, _ := open(t, t.TempDir())
	if err := here.AddAccount(t.Context(), "root", anna, password); err != nil {
		t.Fatal(err)
	}
	key := create(t, here, top, time.Time{})
	there.Merge(here.SharedRecords())
	if _, _, err := there.LogIn(t.Context(), "10.0.0.1", "anna", password); err != nil {
		t.Errorf("an account of another node: got %v", err)
	}
	_, valid, err := there.Identify(key)
	if err != nil {
		t.Fatal(err)
	}
	if err := here.Revoke(t.Context(), "root", "top"); err != nil {
		t.Fatal(err)
	}
	there.Merge(here.SharedRecords())
	_ = ended(valid, t)
	if len(
		inspection.NewerSharedRecords(here.SharedRecords(), there.SharedRecords()),
	)+len(
		inspection.NewerSharedRecords(there.SharedRecords(), here.SharedRecords()),
	) > 0 {
		t.Error("two nodes that know the same have another digest")
	}
}

// An invitation is for one node.
func TestInvitationIsUsedOnce(t *testing.T) {
	b, _ := open(t, t.TempDir())
	key, expires := b.Invite()
	who, _, err := b.Identify(key)
	if err != nil || who.Role != access.Invited || time.Until(expires) > time.Hour {
		t.Fatalf("got %+v until %v, %v", who, expires, err)
	}
	if !b.Redeem(who.Name) || b.Redeem(who.Name) {
		t.Error("want it to be redeemed once")
	}
	if _, _, err := b.Identify(key); !errors.Is(err, inspection.ErrUnauthenticated) {
		t.Errorf("after it was used: got %v, want ErrUnauthenticated", err)
	}
}

func TestADecisionDoesNotReplaceOneThatItsNodeHasNotSeen(t *testing.T) {
	shared := &acts{}
	anna := access.Principal{Name: "anna", Role: access.Viewer}
	var books [2]*access.Registry
	for i := range books {
		b, err := access.Open(t.Context(), shared, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = b.Close() })
		books[i] = b
	}
	key := create(t, books[0], anna, time.Time{})
	if _, err := books[1].Create(t.Context(), "admin", anna, time.Time{}); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("got %v, want ErrRefused", err)
	}
	if _, _, err := books[1].Identify(key); err != nil {
		t.Errorf("the first key: got %v, want it to hold", err)
	}
}
