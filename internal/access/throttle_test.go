package access_test

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

// withAccount runs test against a registry that has one account. It uses virtual time, so password hashing does not
// advance the clock.
func withAccount(t *testing.T, test func(t *testing.T, reg *access.Registry)) {
	synctest.Test(t, func(t *testing.T) {
		reg, err := access.Open(t.Context(), &memoryStore{}, newMemorySessions(), discardLog)
		if err != nil {
			t.Fatal(err)
		}
		defer reg.Close()
		if err := reg.AddAccount(t.Context(), "root", anna, password); err != nil {
			t.Fatal(err)
		}
		test(t, reg)
	})
}

func TestLoginBackoffIsEqualForUnknownNames(t *testing.T) {
	withAccount(t, func(t *testing.T, reg *access.Registry) {
		for _, name := range []string{"anna", "nobody"} {
			began := time.Now()
			var tries sync.WaitGroup
			for i := range 3 {
				tries.Go(func() { reg.LogIn(t.Context(), fmt.Sprint(name, i), name, "wrong horse") })
			}
			tries.Wait()
			if took := time.Since(began); took != 600*time.Millisecond {
				t.Errorf("%s from three addresses at once: took %v, want backoffs of 200 and 400 ms", name, took)
			}
		}
	})
}

func TestLoginFloodDoesNotBlockOtherAddresses(t *testing.T) {
	withAccount(t, func(t *testing.T, reg *access.Registry) {
		var flood sync.WaitGroup
		var refused atomic.Int64
		for range 50 {
			flood.Go(func() {
				_, _, err := reg.LogIn(t.Context(), "10.0.0.66", "anna", "wrong horse")
				if errors.Is(err, inspection.ErrOverloaded) {
					refused.Add(1)
				}
			})
		}
		time.Sleep(8 * time.Second) // Wait until the login backoff has reached its maximum.
		began := time.Now()
		_, _, err := reg.LogIn(t.Context(), "10.0.0.1", "anna", password)
		if err != nil || time.Since(began) > 10*time.Second {
			t.Errorf("the right password: got %v after %v, want a session within two backoffs", err, time.Since(began))
		}
		flood.Wait()
		if n := refused.Load(); n < 40 {
			t.Errorf("%d of 50 attempts were refused unchecked, want at least 40", n)
		}
	})
}
