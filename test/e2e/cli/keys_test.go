package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/proto"
)

// An admin makes keys and accounts through control.sock, and a credential file is all that its holder needs.
func TestKeysAndUsers(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	dir := t.TempDir()
	node(t, "node.data_dir="+data, "listen.http=0.0.0.0:0")
	env := []string{"ASSAYD_NODE__DATA_DIR=" + data}
	admin := func(want int, args ...string) (out, errs string) {
		t.Helper()
		out, errs, status := assay(t, env, args...)
		if status != want {
			t.Errorf("assay %q: exit status %d, want %d\n%s%s", args, status, want, out, errs)
		}
		return out, errs
	}
	out, _ := admin(0, "keys", "list")
	contains(t, out, "There are no keys")
	text, _ := admin(0, "keys", "create", "mes", "--role", "mes", "--line", "L3")
	contains(t, text, `"key": "assay_`, `"ca": "-----BEGIN`, `"mes"`)
	_, errs := admin(1, "keys", "create", "mes", "--role", "mes")
	contains(t, errs, "has a key", "assay keys revoke mes")
	_, errs = admin(1, "keys", "create", "x", "--role", "boss")
	contains(t, errs, "camera, monitor, viewer")
	out, _ = admin(0, "keys", "list")
	contains(t, out, "mes", "L3", "never")

	file := filepath.Join(dir, "mes.assay")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, errs, status := assay(t, []string{"ASSAY_CREDENTIAL=" + file}, "results"); status != 0 {
		t.Errorf("results by a credential: exit status %d\n%s%s", status, out, errs)
	}
	_, errs, status := assay(t, nil, "--as", file, "keys", "list")
	if status != 1 {
		t.Errorf("an MES lists keys: exit status %d, want 1", status)
	}
	contains(t, errs, "the role of mes is mes")
	text, _ = admin(0, "keys", "create", "top", "--role", "camera", "--line", "L3")
	top := filepath.Join(dir, "top.assay")
	if err := os.WriteFile(top, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, errs, status = assay(t, nil, "--as", top, "stream", "--recipe", "x", "--boards", "1")
	if status != 1 || strings.Contains(errs, "no node") {
		t.Errorf("a camera of another line: exit status %d, want 1 and the node's reason\n%s", status, errs)
	}
	contains(t, errs, `for line L3 and not for "line-1": give the one`)
	admin(0, "keys", "revoke", "mes")
	_, errs, status = assay(t, nil, "--as", file, "results")
	if status != 1 {
		t.Errorf("after it was revoked: exit status %d, want 1", status)
	}
	contains(t, errs, "revoked")
	_, errs, status = assay(t, nil, "--as", os.DevNull, "results")
	if status != 1 {
		t.Errorf("a file that is no credential: exit status %d, want 1", status)
	}
	contains(t, errs, "is not a credential", "assay keys create")

	out, _ = admin(0, "users", "list")
	contains(t, out, "There are no accounts")
	_, errs = admin(1, "users", "add", "anna", "--role", "reviewer") // standard input is empty
	contains(t, errs, "8 or more")
	_, errs = admin(1, "users", "remove", "anna")
	contains(t, errs, "assay users list")
}

func TestSecretFilesAreTheirOwnersAlone(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	dir := t.TempDir()
	node(t, "node.data_dir="+data, "listen.http=0.0.0.0:0")
	for _, c := range []struct {
		command, file string
		status        int
	}{
		{"keys create a --role boss", "a", 1}, // leaves no file behind
		{"cluster invite", "a", 1},            // takes the flag too; this node has no cluster
		{"keys create a --role mes", "a", 0},
		{"keys create b --role mes", "a", 1}, // overwrites nothing, and makes no key
		{"keys create b --role mes", "b", 0},
	} {
		args := append(strings.Fields(c.command), "--out", filepath.Join(dir, c.file))
		if out, errs, status := assay(
			t,
			[]string{"ASSAYD_NODE__DATA_DIR=" + data},
			args...); status != c.status ||
			out != "" {
			t.Fatalf("%s: exit status %d, want %d and no output\n%s%s", c.command, status, c.status, out, errs)
		}
	}
	for _, file := range []string{"a", "b"} {
		path := filepath.Join(dir, file)
		if c, err := proto.ReadCredential(path); err != nil || c.Name != file {
			t.Errorf("%s: got %+v, %v; want the credential of that name", file, c, err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: got %v, %v; want mode 0600", file, info, err)
		}
	}
}
