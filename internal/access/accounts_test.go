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

var discardLog = slog.New(slog.DiscardHandler)

func TestAccountSurvivesRestartButSessionDoesNot(t *testing.T) {
	dir := t.TempDir()
	reg, done := openRegistry(t, dir)
	if err := reg.AddAccount(t.Context(), "root", anna, password); err != nil {
		t.Fatal(err)
	}
	if err := reg.AddAccount(t.Context(), "root", anna, password); !errors.Is(err, inspection.ErrExists) {
		t.Errorf("a second account of that name: got %v, want ErrExists", err)
	}
	token, who, err := reg.LogIn(t.Context(), "10.0.0.1", "anna ", password) // a badge scanner may append a space
	if err != nil || who.Role != access.Reviewer || !who.CanAccessLine("L3") || who.CanAccessLine("L4") {
		t.Fatalf("got %+v, %v, want anna with her line", who, err)
	}
	done()
	reg, _ = openRegistry(t, dir)
	if _, _, err := reg.IdentifySession(t.Context(), token); !errors.Is(err, inspection.ErrUnauthenticated) {
		t.Errorf("a session of before the restart: got %v, want ErrUnauthenticated", err)
	}
	if _, _, err := reg.LogIn(t.Context(), "10.0.0.1", "anna", password); err != nil {
		t.Errorf("after a restart: got %v", err)
	}
	all := reg.Accounts()
	if len(all) != 1 || all[0].Name != "anna" || all[0].By != "root" || all[0].Hash != nil || all[0].Salt != nil {
		t.Errorf("got %+v, want anna without her secrets", all)
	}
}

// An unknown name and a wrong password must give the same error, so that an attacker cannot find out which accounts
// exist.
func TestFailedLoginsRevealNothing(t *testing.T) {
	reg, _ := openRegistry(t, t.TempDir())
	if err := reg.AddAccount(t.Context(), "root", anna, password); err != nil {
		t.Fatal(err)
	}
	var messages []string
	for _, name := range []string{"anna", "nobody", ""} {
		_, _, err := reg.LogIn(t.Context(), "10.0.0.1", name, "wrong horse")
		if !errors.Is(err, inspection.ErrUnauthenticated) {
			t.Fatalf("%q: got %v, want ErrUnauthenticated", name, err)
		}
		messages = append(messages, err.Error())
	}
	if messages[0] != messages[1] || messages[0] != messages[2] {
		t.Errorf("got %q, want the same for all", messages)
	}
}

func TestAddAccountRejectsInvalidRequests(t *testing.T) {
	reg, _ := openRegistry(t, t.TempDir())
	for value, tc := range map[string]struct {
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
		err := reg.AddAccount(t.Context(), "root", tc.who, tc.password)
		if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), tc.says) {
			t.Errorf("%s: got %v, want ErrInvalid that says %q", value, err, tc.says)
		}
	}
	if err := reg.RemoveAccount(t.Context(), "root", "anna"); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("remove an account that there is not: got %v, want ErrNotFound", err)
	}
}

// sessionEndCause returns why a session ended, and fails the test if it has not.
func sessionEndCause(valid context.Context, t *testing.T) error {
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
	for how, end := range map[string]func(reg *access.Registry, token string) error{
		"log out": func(reg *access.Registry, token string) error {
			reg.LogOut(t.Context(), token)
			return nil
		},
		"the account removed": func(reg *access.Registry, _ string) error {
			return reg.RemoveAccount(t.Context(), "root", "anna")
		},
	} {
		reg, _ := openRegistry(t, t.TempDir())
		if err := reg.AddAccount(t.Context(), "root", anna, password); err != nil {
			t.Fatal(err)
		}
		token, _, err := reg.LogIn(t.Context(), "10.0.0.1", "anna", password)
		if err != nil {
			t.Fatal(err)
		}
		_, valid, err := reg.IdentifySession(t.Context(), token)
		if err != nil {
			t.Fatal(err)
		}
		if err := end(reg, token); err != nil {
			t.Fatal(err)
		}
		_ = sessionEndCause(valid, t)
		if _, _, err := reg.IdentifySession(t.Context(), token); !errors.Is(err, inspection.ErrUnauthenticated) {
			t.Errorf("after %s: got %v, want ErrUnauthenticated", how, err)
		}
	}
}

// memoryStore is a fake store that keeps records in memory. Tests with synctest need it, because a real database cannot
// run in a synctest bubble.
type memoryStore struct{ saved []inspection.SharedRecord }

func (a *memoryStore) SharedRecords(context.Context) ([]inspection.SharedRecord, error) {
	return a.saved, nil
}

func (a *memoryStore) SaveSharedRecords(
	_ context.Context,
	more ...inspection.SharedRecord,
) ([]inspection.SharedRecord, error) {
	a.saved = append(a.saved, more...)
	return more, nil
}

// A session must stay valid as long as it is in use. A wrong password delays the next login attempt, but never locks
// the account.
func TestSessionTimeoutAndLoginBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reg, err := access.Open(t.Context(), &memoryStore{}, newMemorySessions(), discardLog)
		if err != nil {
			t.Fatal(err)
		}
		defer reg.Close()
		if err := reg.AddAccount(t.Context(), "root", anna, password); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		for range 12 {
			if _, _, err := reg.LogIn(t.Context(), "10.0.0.1", "anna", "wrong horse"); err == nil {
				t.Fatal("a wrong password is taken")
			}
		}
		token, _, err := reg.LogIn(t.Context(), "10.0.0.1", "anna", password)
		if took := time.Since(began); err != nil || took < 20*time.Second || took > time.Minute {
			t.Errorf("after 12 wrong passwords: got %v after %v, want the right one taken after 20 s to a minute",
				err, took)
		}
		began = time.Now()
		if _, _, err := reg.LogIn(t.Context(), "10.0.0.1", "anna", password); err != nil || time.Since(began) > 0 {
			t.Errorf("after a right one: got %v after %v, want no waiting", err, time.Since(began))
		}
		_, valid, err := reg.IdentifySession(t.Context(), token)
		if err != nil {
			t.Fatal(err)
		}
		for range 10 {
			time.Sleep(20 * time.Minute)
			if _, _, err = reg.IdentifySession(t.Context(), token); err != nil {
				t.Fatalf("a session that is used: got %v", err)
			}
		}
		time.Sleep(31 * time.Minute)
		synctest.Wait()
		cause := sessionEndCause(valid, t)
		if !errors.Is(cause, inspection.ErrUnauthenticated) || !strings.Contains(cause.Error(), "30m") {
			t.Errorf("after half an hour without a call: got %v, want that it says so", cause)
		}
	})
}

// Accounts propagate between nodes in the same way as keys.
func TestAccountsAreMerged(t *testing.T) {
	first, _ := openRegistry(t, t.TempDir())
	second, _ := openRegistry(t, t.TempDir())
	if err := first.AddAccount(t.Context(), "root", anna, password); err != nil {
		t.Fatal(err)
	}
	key := createKey(t, first, topCamera, time.Time{})
	second.Merge(first.SharedRecords())
	if _, _, err := second.LogIn(t.Context(), "10.0.0.1", "anna", password); err != nil {
		t.Errorf("an account of another node: got %v", err)
	}
	_, valid, err := second.IdentifyKey(key)
	if err != nil {
		t.Fatal(err)
	}
	if err := first.RevokeKey(t.Context(), "root", "top"); err != nil {
		t.Fatal(err)
	}
	second.Merge(first.SharedRecords())
	_ = sessionEndCause(valid, t)
	ahead := inspection.NewerSharedRecords(first.SharedRecords(), second.SharedRecords())
	if len(ahead)+len(inspection.NewerSharedRecords(second.SharedRecords(), first.SharedRecords())) > 0 {
		t.Error("two nodes that know the same have another digest")
	}
}

// An invitation to join the cluster is valid for one node and for one hour. When an invitation is refused, the error
// must say why.
func TestInvitationIsUsedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reg := openNode(t, &memoryStore{}, nil)
		refused := func(err error, why string) {
			t.Helper()
			if !errors.Is(err, inspection.ErrUnauthenticated) || !strings.Contains(err.Error(), why) ||
				!strings.Contains(err.Error(), "assay cluster invite") {
				t.Errorf("got %v, want ErrUnauthenticated with %q and the remedy", err, why)
			}
		}
		key, expires := reg.Invite()
		late, _ := reg.Invite()
		who, _, err := reg.IdentifyKey(key)
		if err != nil || who.Role != access.Invited || time.Until(expires) > time.Hour {
			t.Fatalf("got %+v until %v, %v", who, expires, err)
		}
		if err := reg.RedeemInvitation(who.Name); err != nil {
			t.Error(err)
		}
		refused(reg.RedeemInvitation(who.Name), "was used")
		_, _, err = reg.IdentifyKey(key)
		refused(err, "was used")
		_, _, err = openNode(t, &memoryStore{}, nil).IdentifyKey(late)
		refused(err, "has restarted")
		time.Sleep(time.Hour)
		_, _, err = reg.IdentifyKey(late)
		refused(err, "expired")
	})
}

func TestStaleNodeCannotOverwriteKey(t *testing.T) {
	shared := &memoryStore{}
	anna := access.Principal{Name: "anna", Role: access.Viewer}
	var registries [2]*access.Registry
	for i := range registries {
		reg, err := access.Open(t.Context(), shared, newMemorySessions(), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = reg.Close() })
		registries[i] = reg
	}
	key := createKey(t, registries[0], anna, time.Time{})
	_, err := registries[1].CreateKey(t.Context(), "admin", anna, time.Time{})
	if !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("got %v, want ErrRefused", err)
	}
	if _, _, err := registries[1].IdentifyKey(key); err != nil {
		t.Errorf("the first key: got %v, want it to hold", err)
	}
}
