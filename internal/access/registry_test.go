package access_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/store"
)

// openRegistry opens a store in dir and a registry on top of it. The done function closes both.
func openRegistry(t *testing.T, dir string) (reg *access.Registry, done func()) {
	t.Helper()
	s, err := store.Open(t.Context(), store.Config{Dir: dir}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	if reg, err = access.Open(t.Context(), s, newMemorySessions(), slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	done = sync.OnceFunc(func() {
		if err := errors.Join(reg.Close(), s.Close()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(done)
	return reg, done
}

func createKey(t *testing.T, reg *access.Registry, p access.Principal, expires time.Time) string {
	t.Helper()
	key, err := reg.CreateKey(t.Context(), "anna", p, expires)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

var topCamera = access.Principal{Name: "top", Role: access.Camera, Lines: []string{"L3"}, Camera: "cam-1"}

func TestKeySurvivesRestartUntilRevoked(t *testing.T) {
	dir := t.TempDir()
	reg, done := openRegistry(t, dir)
	key := createKey(t, reg, topCamera, time.Time{})
	done()
	for _, name := range []string{"assay.db", "assay.db-wal"} {
		if saved, err := os.ReadFile(filepath.Join(dir, name)); err == nil && strings.Contains(string(saved), key) {
			t.Errorf("%s holds the key itself", name)
		}
	}

	reg, done = openRegistry(t, dir)
	got, valid, err := reg.IdentifyKey(" " + key + "\n") // with white space, as if read from a file
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(topCamera, got); d != "" {
		t.Errorf("the key's principal (-want +got):\n%s", d)
	}
	if valid.Err() != nil {
		t.Errorf("the key ended: %v", context.Cause(valid))
	}
	if err := reg.RevokeKey(t.Context(), "ben", "top"); err != nil {
		t.Fatal(err)
	}
	cause := context.Cause(valid)
	if !errors.Is(cause, inspection.ErrUnauthenticated) || !strings.Contains(cause.Error(), "revoked") {
		t.Errorf("calls by a revoked key end with %v, want ErrUnauthenticated that says why", cause)
	}
	done()

	reg, _ = openRegistry(t, dir)
	_, _, err = reg.IdentifyKey(key)
	if !errors.Is(err, inspection.ErrUnauthenticated) || !strings.Contains(err.Error(), "revoked") {
		t.Errorf("a revoked key: got %v, want ErrUnauthenticated that says so", err)
	}
	again := createKey(t, reg, topCamera, time.Time{})
	if _, _, err := reg.IdentifyKey(again); err != nil {
		t.Errorf("a new key of the same name: %v", err)
	}
	if _, _, err := reg.IdentifyKey(key); !errors.Is(err, inspection.ErrUnauthenticated) {
		t.Errorf("the old key beside the new one: got %v, want ErrUnauthenticated", err)
	}
	if keys := reg.Keys(); len(keys) != 1 || keys[0].Name != "top" || keys[0].By != "anna" || keys[0].Revoked {
		t.Errorf("got keys %+v, want the one of top by anna", keys)
	}
}

func TestUnknownKeysAreRefused(t *testing.T) {
	reg, _ := openRegistry(t, t.TempDir())
	key := createKey(t, reg, topCamera, time.Time{})
	for _, wrong := range []string{"", " ", "top", key[:len(key)-1], key + "x", strings.ToUpper(key)} {
		if p, _, err := reg.IdentifyKey(wrong); !errors.Is(err, inspection.ErrUnauthenticated) {
			t.Errorf("key %q: got %+v, %v; want ErrUnauthenticated", wrong, p, err)
		}
	}
}

func TestKeyExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reg, err := access.Open(t.Context(), &memoryStore{}, newMemorySessions(), discardLog)
		if err != nil {
			t.Fatal(err)
		}
		defer reg.Close()
		key := createKey(t, reg, topCamera, time.Now().Add(time.Hour))
		if w := reg.Warnings(); len(w) != 1 || !strings.Contains(w[0].Text, "top") {
			t.Errorf("got warnings %q, want one about the key that expires soon", w)
		}
		_, valid, err := reg.IdentifyKey(key)
		if err != nil {
			t.Fatal(err)
		}

		<-valid.Done()
		_, _, afterExpiry := reg.IdentifyKey(key)
		for what, err := range map[string]error{"an open call": context.Cause(valid), "a new call": afterExpiry} {
			if !errors.Is(err, inspection.ErrUnauthenticated) || !strings.Contains(err.Error(), "expired") {
				t.Errorf("%s: got %v, want ErrUnauthenticated that says that the key expired", what, err)
			}
		}

		createKey(t, reg, topCamera, time.Now().Add(365*24*time.Hour))
		if w := reg.Warnings(); len(w) != 0 {
			t.Errorf("got warnings %q, want none a year before the expiry", w)
		}
	})
}

func TestCreateKeyRejectsInvalidRequests(t *testing.T) {
	reg, _ := openRegistry(t, t.TempDir())
	createKey(t, reg, topCamera, time.Time{})
	for name, tc := range map[string]struct {
		p       access.Principal
		expires time.Time
		want    error
	}{
		"a name that has a key": {topCamera, time.Time{}, inspection.ErrExists},
		"no name":               {access.Principal{Role: access.Viewer}, time.Time{}, inspection.ErrInvalid},
		"no role":               {access.Principal{Name: "x"}, time.Time{}, inspection.ErrInvalid},
		"the role of no credential": {
			access.Principal{Name: "x", Role: access.Local},
			time.Time{},
			inspection.ErrInvalid,
		},
		"an admin of one line": {
			access.Principal{Name: "x", Role: access.Admin, Lines: []string{"L3"}},
			time.Time{},
			inspection.ErrInvalid,
		},
		"a line without a name": {
			access.Principal{Name: "x", Role: access.Viewer, Lines: []string{""}},
			time.Time{},
			inspection.ErrInvalid,
		},
		"a viewer with a camera": {
			access.Principal{Name: "x", Role: access.Viewer, Camera: "c"},
			time.Time{},
			inspection.ErrInvalid,
		},
		"a control character": {
			access.Principal{Name: "x\n", Role: access.Viewer},
			time.Time{},
			inspection.ErrInvalid,
		},
		"an end that is in the past": {
			access.Principal{Name: "x", Role: access.Viewer},
			time.Now().Add(-time.Hour),
			inspection.ErrInvalid,
		},
	} {
		if key, err := reg.CreateKey(t.Context(), "anna", tc.p, tc.expires); !errors.Is(err, tc.want) || key != "" {
			t.Errorf("%s: got key %q, %v; want no key and %v", name, key, err, tc.want)
		}
	}
	if err := reg.RevokeKey(t.Context(), "anna", "nobody"); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("revoke an unknown key: got %v, want ErrNotFound", err)
	}
}

// When several callers create a key for the same name concurrently, exactly one succeeds, and that key is valid.
func TestConcurrentCreateKeyHasOneWinner(t *testing.T) {
	reg, _ := openRegistry(t, t.TempDir())
	keys := make([]string, 8)
	var work sync.WaitGroup
	for i := range keys {
		work.Go(func() { keys[i], _ = reg.CreateKey(t.Context(), "anna", topCamera, time.Time{}) })
	}
	work.Wait()
	made := strings.Join(keys, "")
	if _, _, err := reg.IdentifyKey(made); err != nil {
		t.Errorf("got keys %q, want one that holds: %v", keys, err)
	}
}
