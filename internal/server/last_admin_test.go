package server_test

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/access"
)

func TestTheLastAdminCannotLockEverybodyOut(t *testing.T) {
	secure := startSecureServer(t)
	root := secure.createKey(t, access.Principal{Name: "root", Role: access.Admin})
	secure.createKey(t, access.Principal{Name: "anna", Role: access.Engineer})
	for _, c := range []struct {
		path, body string
		status     int
		want       string
	}{
		{"keys/revoke", `{"name": "root"}`, 409, "last credential"},
		{"accounts", `{"account": {"name": "root", "role": "admin"}, "password": "correct horse"}`, 200, ""},
		{"accounts/remove", `{"name": "root"}`, 409, "add another admin"},
		{"keys", `{"key": {"name": "top", "role": "camera"}}`, 200, "BEGIN CERTIFICATE"},
		{"keys/revoke", `{"name": "root"}`, 200, ""},
	} {
		resp, body := secure.request(t, "POST", "https://"+secure.HTTPAddr()+"/v1/"+c.path, root, c.body)
		if resp.StatusCode != c.status || !strings.Contains(body, c.want) {
			t.Errorf("%s %s: got %d %s, want %d with %q", c.path, c.body, resp.StatusCode, body, c.status, c.want)
		}
		if got := resp.Header.Get("Cache-Control"); got != "no-store" {
			t.Errorf("%s: got Cache-Control %q, want that no secret is kept", c.path, got)
		}
	}
}
