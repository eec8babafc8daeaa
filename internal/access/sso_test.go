package access_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

func TestGroupsNeverWidenARole(t *testing.T) {
	groups := []access.Group{
		{Name: "leaders", Role: access.Viewer},
		{Name: "l4", Role: access.Reviewer, Lines: []string{"L4"}},
		{Name: "l3-engineers", Role: access.Engineer, Lines: []string{"L3"}},
		{Name: "l3", Role: access.Reviewer, Lines: []string{"L3"}},
		{Name: "reviewers", Role: access.Reviewer},
		{Name: "l3-and-l4", Role: access.Reviewer, Lines: []string{"L3", "L4"}},
	}
	for memberOf, want := range map[string]string{
		"leaders canteen":         "viewer []",
		"l3 l4 l3-and-l4":         "reviewer [L3 L4]",
		"leaders l3":              "reviewer [L3]",
		"l4 reviewers l3-and-l4":  "reviewer []",
		"l4 l3-engineers":         "engineer [L3]",
		"reviewers l3-engineers":  "engineer [L3]",
		"canteen Leaders l3-engi": " []",
	} {
		who, err := access.SignOn("Anna", strings.Fields(memberOf), groups)
		if got := fmt.Sprint(who.Role, " ", who.Lines); got != want || who.Name != "sso:anna" {
			t.Errorf("%s: got %s as %q, want sso:anna as %q", memberOf, who.Name, got, want)
		}
		if errors.Is(err, inspection.ErrForbidden) != (who.Role == "") {
			t.Errorf("%s: got the role %q and the error %v", memberOf, who.Role, err)
		}
	}
}

func TestNoCredentialHasTheNameOfAProxyUser(t *testing.T) {
	reg := openNode(t, &memoryStore{}, nil)
	who := access.Principal{Name: "SSO:anna", Role: access.Engineer}
	_, err := reg.CreateKey(t.Context(), "root", who, time.Time{})
	for _, err := range []error{err, reg.AddAccount(t.Context(), "root", who, password)} {
		if !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("got %v, want ErrInvalid", err)
		}
	}
}

func TestSecretFileFollowsEdits(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	first := strings.Repeat("a", 44)
	second := strings.Repeat("b", 44)
	synctest.Test(t, func(t *testing.T) {
		os.WriteFile(path, []byte("short\n"), 0o600)
		if _, err := access.OpenSecretFile(path); err == nil {
			t.Error("a short secret was accepted")
		}
		os.WriteFile(path, []byte(first), 0o600)
		file, err := access.OpenSecretFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{first + "\r\n" + second + "\r\n", second, ""} {
			os.WriteFile(path, []byte(text), 0o600)
			time.Sleep(time.Second)
			for _, secret := range []string{first, second, ""} {
				if got, _ := file.Contains(secret); got != (secret != "" && strings.Contains(text, secret)) {
					t.Errorf("file %q, secret %q: got %v", text, secret, got)
				}
			}
		}
	})
}

func TestChangePassword(t *testing.T) {
	withTwoNodes(t, func(c twoNodes) {
		const next = "another horse"
		stream := c.accepts(c.a)
		c.accepts(c.b)
		change := func(old, next string) error { return c.b.ChangePassword(c.Context(), "10.0.0.2", "anna", old, next) }
		for _, unfit := range []string{"short", password} {
			if err := change(password, unfit); !errors.Is(err, inspection.ErrInvalid) {
				c.Errorf("new password %q: got %v, want ErrInvalid", unfit, err)
			}
		}
		start := time.Now()
		for range 8 {
			if err := change("wrong horse", next); !errors.Is(err, inspection.ErrUnauthenticated) {
				c.Fatalf("a wrong old password: got %v, want ErrUnauthenticated", err)
			}
		}
		if took := time.Since(start); took < 10*time.Second {
			c.Errorf("eight guesses took %v: they are not throttled", took)
		}
		c.accepts(c.b)

		c.must(change(password, next))
		c.refuses(c.b)
		c.a.Merge(c.b.SharedRecords())
		_ = sessionEndCause(stream, c.T)
		if _, _, err := c.a.LogIn(c.Context(), "10.0.0.1", "anna", password); err == nil {
			c.Error("the old password still works at the other node")
		}
		var err error
		c.token, _, err = c.a.LogIn(c.Context(), "10.0.0.1", "anna", next)
		c.must(err)
		c.accepts(c.b)
		if got := c.a.Accounts()[0].Creator(); got != "root" {
			c.Errorf("the account was created by %q, want root", got)
		}
	})
}
