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
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/store"
)

// open opens the registry of a data directory; done closes both.
func open(t *testing.T, dir string) (b *access.Registry, done func()) {
	t.Helper()
	s, err := store.Open(t.Context(), store.Config{Dir: dir}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	if b, err = access.Open(t.Context(), s, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	done = sync.OnceFunc(func() {
		if err := errors.Join(b.Close(), s.Close()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(done)
	return b, done
}

func create(t *testing.T, b *access.Registry, p access.Principal, expires time.Time) string {
	t.Helper()
	key, err := b.Create(t.Context(), "anna", p, expires)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

var top = access.Principal{Name: "top", Role: access.Camera, Lines: []string{"L3"}, Camera: "cam-1"}

func TestKeyOutlivesARestartAndEndsWhenRevoked(t *testing.T) {
	dir := t.TempDir()
	b, done := open(t, dir)
	key := create(t, b, top, time.Time{})
	done()
	for _, name := range []string{"assay.db", "assay.db-wal"} {
		if kept, err := os.ReadFile(filepath.Join(dir, name)); err == nil && strings.Contains(string(kept), key) {
			t.Errorf("%s holds the key itself", name)
		}
	}

	b, done = open(t, dir)
	got, valid, err := b.Identify(" " + key + "\n") // as a file has it
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(top, got); d != "" {
		t.Errorf("the key's principal (-want +got):\n%s", d)
	}
	if valid.Err() != nil {
		t.Errorf("the key ended: %v", context.Cause(valid))
	}
	if err := b.Revoke(t.Context(), "ben", "top"); err != nil {
		t.Fatal(err)
	}
	if cause := context.Cause(
		valid,
	); !errors.Is(cause, inspection.ErrUnauthenticated) ||
		!strings.Contains(cause.Error(), "revoked") {
		t.Errorf("calls by a revoked key end with %v, want ErrUnauthenticated that says why", cause)
	}
	done()

	b, _ = open(t, dir)
	if _, _, err := b.Identify(
		key,
	); !errors.Is(err, inspection.ErrUnauthenticated) ||
		!strings.Contains(err.Error(), "revoked") {
		t.Errorf("a revoked key: got %v, want ErrUnauthenticated that says so", err)
	}
	again := create(t, b, top, time.Time{})
	if _, _, err := b.Identify(again); err != nil {
		t.Errorf("a new key of the same name: %v", err)
	}
	if _, _, err := b.Identify(key); !errors.Is(err, inspection.ErrUnauthenticated) {
		t.Errorf("the old key beside the new one: got %v, want ErrUnauthenticated", err)
	}
	if keys := b.Keys(); len(keys) != 1 || keys[0].Name != "top" || keys[0].By != "anna" || keys[0].Revoked {
		t.Errorf("got keys %+v, want the one of top by anna", keys)
	}
}

func TestUnknownKeysAreRefused(t *testing.T) {
	b, _ := open(t, t.TempDir())
	key := create(t, b, top, time.Time{})
	for _, wrong := range []string{"", " ", "top", key[:len(key)-1], key + "x", strings.ToUpper(key)} {
		if p, _, err := b.Identify(wrong); !errors.Is(err, inspection.ErrUnauthenticated) {
			t.Errorf("key %q: got %+v, %v; want ErrUnauthenticated", wrong, p, err)
		}
	}
}

func TestKeyExpires(t *testing.T) {
	b, _ := open(t, t.TempDir())
	key := create(t, b, top, time.Now().Add(200*time.Millisecond))
	if w := b.Warnings(); len(w) != 1 || !strings.Contains(w[0], "top") {
		t.Errorf("got warnings %q, want one about the key that ends soon", w)
	}
	if _, valid, err := b.Identify(key); err == nil { // else the machine was slow
		<-valid.Done()
		if cause := context.Cause(
			valid,
		); !errors.Is(cause, inspection.ErrUnauthenticated) ||
			!strings.Contains(cause.Error(), "expired") {
			t.Errorf("calls end with %v, want ErrUnauthenticated that says that the key expired", cause)
		}
	}
	for time.Now().Before(b.Keys()[0].Expires) { // timers and clocks may differ by a little
		time.Sleep(time.Millisecond)
	}
	if _, _, err := b.Identify(
		key,
	); !errors.Is(err, inspection.ErrUnauthenticated) ||
		!strings.Contains(err.Error(), "expired") {
		t.Errorf("got %v, want ErrUnauthenticated that says that the key expired", err)
	}
	create(t, b, top, time.Now().Add(365*24*time.Hour))
	if w := b.Warnings(); len(w) != 0 {
		t.Errorf("got warnings %q, want none a year before the end", w)
	}
}

func TestCreateRefuses(t *testing.T) {
	b, _ := open(t, t.TempDir())
	create(t, b, top, time.Time{})
	for name, tc := range map[string]struct {
		p       access.Principal
		expires time.Time
		want    error
	}{
		"a name that has a key":      {top, time.Time{}, inspection.ErrExists},
		"no name":                    {access.Principal{Role: access.Viewer}, time.Time{}, inspection.ErrInvalid},
		"no role":                    {access.Principal{Name: "x"}, time.Time{}, inspection.ErrInvalid},
		"the role of no credential":  {access.Principal{Name: "x", Role: access.Local}, time.Time{}, inspection.ErrInvalid},
		"an admin of one line":       {access.Principal{Name: "x", Role: access.Admin, Lines: []string{"L3"}}, time.Time{}, inspection.ErrInvalid},
		"a line without a name":      {access.Principal{Name: "x", Role: access.Viewer, Lines: []string{""}}, time.Time{}, inspection.ErrInvalid},
		"a viewer with a camera":     {access.Principal{Name: "x", Role: access.Viewer, Camera: "c"}, time.Time{}, inspection.ErrInvalid},
		"a control character":        {access.Principal{Name: "x\n", Role: access.Viewer}, time.Time{}, inspection.ErrInvalid},
		"an end that is in the past": {access.Principal{Name: "x", Role: access.Viewer}, time.Now().Add(-time.Hour), inspection.ErrInvalid},
	} {
		if key, err := b.Create(t.Context(), "anna", tc.p, tc.expires); !errors.Is(err, tc.want) || key != "" {
			t.Errorf("%s: got key %q, %v; want no key and %v", name, key, err, tc.want)
		}
	}
	if err := b.Revoke(t.Context(), "anna", "nobody"); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("revoke an unknown key: got %v, want ErrNotFound", err)
	}
}

// Of many who make a key for one name at the same time, one gets it, and it holds.
func TestOneKeyForAName(t *testing.T) {
	b, _ := open(t, t.TempDir())
	keys := make([]string, 8)
	var work sync.WaitGroup
	for i := range keys {
		work.Go(func() { keys[i], _ = b.Create(t.Context(), "anna", top, time.Time{}) })
	}
	work.Wait()
	made := strings.Join(keys, "")
	if _, _, err := b.Identify(made); err != nil {
		t.Errorf("got keys %q, want one that holds: %v", keys, err)
	}
}
