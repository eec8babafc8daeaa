package certs_test

import (
	"context"
	"crypto/tls"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/access/certs"
)

// files are a plant's own, in a folder of their own.
type files struct {
	t    *testing.T
	dir  string
	want certs.Config // with their paths
}

func ownFiles(t *testing.T) files {
	dir := t.TempDir()
	return files{t, dir, certs.Config{
		Dir:      t.TempDir(),
		Node:     "n1",
		Cert:     filepath.Join(dir, "tls.crt"),
		Key:      filepath.Join(dir, "tls.key"),
		ClientCA: filepath.Join(dir, "ca.crt"),
	}}
}

func (f files) write(name string, text []byte) {
	f.t.Helper()
	if err := os.WriteFile(filepath.Join(f.dir, name), text, 0o600); err != nil {
		f.t.Fatal(err)
	}
}

// pair makes a certificate of a node at 127.0.0.1, by the CA of another manager.
func pair(t *testing.T, ca *certs.Manager) (certPEM, keyPEM []byte) {
	t.Helper()
	certPEM, keyPEM, err := ca.Issue(access.Principal{Name: "n1", Role: access.Node}, 0, "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	return certPEM, keyPEM
}

func TestExternalFilesAreLoadedWhenTheyMatch(t *testing.T) {
	plant := open(t, certs.Config{Dir: t.TempDir()})
	f := ownFiles(t)
	oldCert, oldKey := pair(t, plant)
	f.write("tls.crt", oldCert)
	f.write("tls.key", oldKey)
	f.write("ca.crt", plant.Trust())
	k := open(t, f.want)
	if string(k.Trust()) != string(plant.Trust()) {
		t.Errorf("callers are told to trust %s, want the plant's CA", k.Trust())
	}
	inForce := func(when string, want []byte, warned string) {
		t.Helper()
		k.Look()
		k.Look() // a file counts when it was found twice the same
		if string(k.Shown()) != string(want) {
			t.Errorf("%s: another certificate is in force", when)
		}
		if w := strings.Join(k.Warnings(), "\n"); (warned == "") != (w == "") || !strings.Contains(w, warned) {
			t.Errorf("%s: got warnings %q, want %q", when, w, warned)
		}
		if _, serverErr, clientErr := shake(
			t,
			k.Server(),
			knowing(t, plant.Trust(), issue(t, plant, access.Principal{Name: "top", Role: access.Camera})),
		); serverErr != nil ||
			clientErr != nil {
			t.Errorf("%s: %v, %v", when, serverErr, clientErr)
		}
	}
	inForce("at first", oldCert, "")
	newCert, newKey := pair(t, plant)
	f.write("tls.crt", newCert)
	inForce("with the new certificate and the old key", oldCert, "private key does not match")
	f.write("tls.key", newKey)
	inForce("with both new", newCert, "")
	f.write("tls.key", nil)
	inForce("with an empty key", newCert, "tls.key")
	if err := os.Remove(f.want.Key); err != nil {
		t.Fatal(err)
	}
	inForce("without a key", newCert, "no such file")
	f.write("tls.key", newKey)
	inForce("with the key again", newCert, "")
	f.write("ca.crt", []byte("none"))
	inForce("with a broken CA", newCert, "tls.client_ca")
	f.write("ca.crt", plant.Trust())
	if err := os.Chmod(f.want.Key, 0o644); err != nil {
		t.Fatal(err)
	}
	inForce("with a key that all may read", newCert, "chmod 600")
}

// Kubernetes points a link, ..data, to another folder.
func TestFolderIsSwappedWhileRunIsRunning(t *testing.T) {
	plant := open(t, certs.Config{Dir: t.TempDir()})
	f := ownFiles(t)
	put := func(folder string) (certPEM []byte) {
		if err := os.Mkdir(filepath.Join(f.dir, folder), 0o700); err != nil {
			t.Fatal(err)
		}
		certPEM, keyPEM := pair(t, plant)
		f.write(folder+"/tls.crt", certPEM)
		f.write(folder+"/tls.key", keyPEM)
		f.write(folder+"/ca.crt", plant.Trust())
		if err := os.Symlink(folder, filepath.Join(f.dir, "..new")); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(filepath.Join(f.dir, "..new"), filepath.Join(f.dir, "..data")); err != nil {
			t.Fatal(err)
		}
		return certPEM
	}
	put("..1")
	for _, name := range []string{"tls.crt", "tls.key", "ca.crt"} {
		if err := os.Symlink("..data/"+name, filepath.Join(f.dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		k := open(t, f.want)
		done := make(chan struct{})
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			defer close(done)
			k.Run(ctx)
		}()
		want := put("..2")
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if string(k.Shown()) != string(want) {
			t.Error("ten seconds after the folder was swapped, its certificate is not in force")
		}
		cancel()
		<-done
	})
}

func TestInvalidExternalFiles(t *testing.T) {
	plant := open(t, certs.Config{Dir: t.TempDir()})
	cert, key := pair(t, plant)
	_, otherKey := pair(t, plant)
	for name, tc := range map[string]struct{ cert, key, ca, want string }{
		"a key of another certificate": {string(cert), string(otherKey), string(plant.Trust()), "does not match"},
		"a key with a password": {string(cert), "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAA==\n" +
			"-----END ENCRYPTED PRIVATE KEY-----\n", string(plant.Trust()), "openssl pkey"},
		"the CA's certificate first": {string(plant.Trust()) + string(cert), string(key), string(plant.Trust()), "the first certificate must be the node's"},
		"no CA":                      {string(cert), string(key), " ", "no certificate"},
		"CAs in one line":            {string(cert), string(key), strings.TrimSpace(string(plant.Trust())) + string(plant.Trust()), "line of its own"},
	} {
		f := ownFiles(t)
		f.write("tls.crt", []byte(tc.cert))
		f.write("tls.key", []byte(tc.key))
		f.write("ca.crt", []byte(tc.ca))
		if _, err := certs.Open(
			f.want,
			slog.New(slog.DiscardHandler),
		); err == nil ||
			!strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want an error with %q", name, err, tc.want)
		}
	}
}

// A plant's CA seldom signs by its root: what a caller must trust is the root, and tls.crt has what lies between. Its
// revocation lists count.
func TestChainAndRevocationListOfThePlant(t *testing.T) {
	f := ownFiles(t)
	root := newCA(t, "root", nil)
	between := newCA(t, "between", root)
	cert, key := between.sign(t, 7, "assay://node/n1")
	f.write("tls.crt", append(cert, between.pem()...))
	f.write("tls.key", key)
	f.write("ca.crt", append(root.pem(), between.pem()...))
	k := open(t, f.want)
	if string(k.Trust()) != string(root.pem()) {
		t.Error("callers are not told to trust the root")
	}
	if _, _, err := shake(t, k.Server(), knowing(t, root.pem(), nil)); err != nil {
		t.Errorf("a caller who knows the root: %v", err)
	}
	f.write("tls.crt", cert) // as it is while somebody writes it
	k.Look()
	f.write("tls.crt", append(cert, between.pem()...))
	if _, _, err := shake(t, k.Server(), knowing(t, root.pem(), nil)); err != nil {
		t.Errorf("half of a file is in force: %v", err)
	}
	k.Look()

	cert, key = between.sign(t, 8, "assay://camera/top")
	camera, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	state, serverErr, _ := shake(t, k.Server(), knowing(t, root.pem(), &camera))
	if who, found, err := certs.Identity(state); serverErr != nil || !found || err != nil || who.Name != "top" {
		t.Fatalf("a camera of the plant's CA: got %+v, %v, %v, %v", who, found, err, serverErr)
	}
	valid := k.Valid(state)
	f.write("ca.crt", append(append(root.pem(), between.pem()...), between.revoke(t, 8)...))
	k.Look()
	k.Look()
	if _, serverErr, _ := shake(
		t,
		k.Server(),
		knowing(t, root.pem(), &camera),
	); serverErr == nil || !strings.Contains(serverErr.Error(), "revoked") ||
		valid.Err() == nil {
		t.Errorf("a camera that the plant's CA revoked: got %v, its calls end with %v", serverErr, valid.Err())
	}

	f.write("ca.crt", append(root.pem(), between.revoke(t, 8)...)) // the list of a CA that is not there
	k.Look()
	k.Look()
	if w := strings.Join(k.Warnings(), "\n"); !strings.Contains(w, "revocation list") {
		t.Errorf("got warnings %q, want one of the list that nobody signed", w)
	}

	f.write("ca.crt", between.pem())
	k.Look()
	k.Look()
	if w := strings.Join(
		k.Warnings(),
		"\n",
	); !strings.Contains(w, "does not lead") ||
		string(k.Trust()) != string(between.pem()) {
		t.Errorf("without the root: got warnings %q, want one; and callers must trust the CA below it", w)
	}
}

func TestPEMFilesFromWindows(t *testing.T) {
	windows := func(text []byte) []byte { return []byte("\ufeff" + strings.ReplaceAll(string(text), "\n", "\r\n")) }
	plant := open(t, certs.Config{Dir: t.TempDir()})
	f := ownFiles(t)
	cert, key := pair(t, plant)
	ca, err := plant.Authority()
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string][]byte{"tls.crt": cert, "tls.key": key, "ca.crt": plant.Trust(), "ca.pem": ca} {
		f.write(name, windows(text))
	}
	for _, cfg := range []certs.Config{f.want, {Dir: f.dir}} {
		if got := open(t, cfg).Trust(); string(got) != string(plant.Trust()) {
			t.Errorf("callers are told to trust %s, want the plant's CA", got)
		}
	}
}
