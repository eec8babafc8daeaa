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

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/access/certs"
)

// externalFiles is a temporary directory of user-supplied TLS files.
type externalFiles struct {
	t      *testing.T
	dir    string
	config certs.Config // refers to the files in dir
}

func newExternalFiles(t *testing.T) externalFiles {
	dir := t.TempDir()
	return externalFiles{t, dir, certs.Config{
		Dir:      t.TempDir(),
		Node:     "n1",
		Cert:     filepath.Join(dir, "tls.crt"),
		Key:      filepath.Join(dir, "tls.key"),
		ClientCA: filepath.Join(dir, "ca.crt"),
	}}
}

func (f externalFiles) write(name string, text []byte) {
	f.t.Helper()
	if err := os.WriteFile(filepath.Join(f.dir, name), text, 0o600); err != nil {
		f.t.Fatal(err)
	}
}

// issueNodePEM has the given manager issue a node certificate for 127.0.0.1.
func issueNodePEM(t *testing.T, ca *certs.Manager) (certPEM, keyPEM []byte) {
	t.Helper()
	certPEM, keyPEM, err := ca.Issue(access.Principal{Name: "n1", Role: access.Node}, 0, "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	return certPEM, keyPEM
}

func TestExternalFilesAreLoadedWhenTheyMatch(t *testing.T) {
	plant := openManager(t, certs.Config{Dir: t.TempDir()})
	f := newExternalFiles(t)
	oldCert, oldKey := issueNodePEM(t, plant)
	f.write("tls.crt", oldCert)
	f.write("tls.key", oldKey)
	f.write("ca.crt", plant.TrustAnchors())
	m := openManager(t, f.config)
	if string(m.TrustAnchors()) != string(plant.TrustAnchors()) {
		t.Errorf("callers are told to trust %s, want the plant's CA", m.TrustAnchors())
	}
	wantActive := func(when string, want []byte, warned string) {
		t.Helper()
		m.Poll()
		m.Poll() // Poll again, because a changed file is used only after two identical reads.
		if string(m.CertificatePEM()) != string(want) {
			t.Errorf("%s: another certificate is active", when)
		}
		if w := strings.Join(
			inspection.ProblemTexts(m.Warnings()),
			"\n",
		); (warned == "") != (w == "") ||
			!strings.Contains(w, warned) {
			t.Errorf("%s: got warnings %q, want %q", when, w, warned)
		}
		_, serverErr, clientErr := handshake(t, m.ServerTLSConfig(),
			clientConfig(t, plant.TrustAnchors(), issue(t, plant, access.Principal{Name: "top", Role: access.Camera})))
		if serverErr != nil || clientErr != nil {
			t.Errorf("%s: %v, %v", when, serverErr, clientErr)
		}
	}
	wantActive("at first", oldCert, "")
	newCert, newKey := issueNodePEM(t, plant)
	f.write("tls.crt", newCert)
	wantActive("with the new certificate and the old key", oldCert, "private key does not match")
	f.write("tls.key", newKey)
	wantActive("with both new", newCert, "")
	f.write("tls.key", nil)
	wantActive("with an empty key", newCert, "tls.key")
	if err := os.Remove(f.config.Key); err != nil {
		t.Fatal(err)
	}
	wantActive("without a key", newCert, "no such file")
	f.write("tls.key", newKey)
	wantActive("with the key again", newCert, "")
	f.write("ca.crt", []byte("none"))
	wantActive("with a broken CA", newCert, "tls.client_ca")
	f.write("ca.crt", plant.TrustAnchors())
	if err := os.Chmod(f.config.Key, 0o644); err != nil {
		t.Fatal(err)
	}
	wantActive("with a key that all may read", newCert, "chmod 600")
}

// Kubernetes updates a mounted secret by pointing the ..data symlink to a new directory.
func TestRunReloadsAfterSymlinkSwap(t *testing.T) {
	plant := openManager(t, certs.Config{Dir: t.TempDir()})
	f := newExternalFiles(t)
	put := func(folder string) (certPEM []byte) {
		if err := os.Mkdir(filepath.Join(f.dir, folder), 0o700); err != nil {
			t.Fatal(err)
		}
		certPEM, keyPEM := issueNodePEM(t, plant)
		f.write(folder+"/tls.crt", certPEM)
		f.write(folder+"/tls.key", keyPEM)
		f.write(folder+"/ca.crt", plant.TrustAnchors())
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
		m := openManager(t, f.config)
		done := make(chan struct{})
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			defer close(done)
			m.Run(ctx)
		}()
		want := put("..2")
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if string(m.CertificatePEM()) != string(want) {
			t.Error("ten seconds after the folder was swapped, its certificate is not active")
		}
		cancel()
		<-done
	})
}

func TestInvalidExternalFiles(t *testing.T) {
	plant := openManager(t, certs.Config{Dir: t.TempDir()})
	cert, key := issueNodePEM(t, plant)
	_, otherKey := issueNodePEM(t, plant)
	for name, tc := range map[string]struct{ cert, key, ca, want string }{
		"a key of another certificate": {
			string(cert),
			string(otherKey),
			string(plant.TrustAnchors()),
			"does not match",
		},
		"a key with a password": {string(cert), "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAA==\n" +
			"-----END ENCRYPTED PRIVATE KEY-----\n", string(plant.TrustAnchors()), "openssl pkey"},
		"the CA's certificate first": {
			string(plant.TrustAnchors()) + string(cert),
			string(key),
			string(plant.TrustAnchors()),
			"the first certificate must be the node's",
		},
		"no CA": {string(cert), string(key), " ", "no certificate"},
		"CAs in one line": {
			string(cert),
			string(key),
			strings.TrimSpace(string(plant.TrustAnchors())) + string(plant.TrustAnchors()),
			"line of its own",
		},
	} {
		f := newExternalFiles(t)
		f.write("tls.crt", []byte(tc.cert))
		f.write("tls.key", []byte(tc.key))
		f.write("ca.crt", []byte(tc.ca))
		_, err := certs.Open(f.config, slog.New(slog.DiscardHandler))
		if err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want an error with %q", name, err, tc.want)
		}
	}
}

// This test uses certificates from a customer's own CA, which usually signs with an intermediate. Clients trust only
// the root, so tls.crt contains the whole chain. The node must also honour the CA's revocation lists.
func TestExternalChainAndRevocationList(t *testing.T) {
	f := newExternalFiles(t)
	root := newCA(t, "root", nil)
	intermediate := newCA(t, "between", root)
	cert, key := intermediate.sign(t, 7, "assay://node/n1")
	f.write("tls.crt", append(cert, intermediate.pem()...))
	f.write("tls.key", key)
	f.write("ca.crt", append(root.pem(), intermediate.pem()...))
	m := openManager(t, f.config)
	if string(m.TrustAnchors()) != string(root.pem()) {
		t.Error("callers are not told to trust the root")
	}
	if _, _, err := handshake(t, m.ServerTLSConfig(), clientConfig(t, root.pem(), nil)); err != nil {
		t.Errorf("a caller who knows the root: %v", err)
	}
	f.write("tls.crt", cert) // simulate a half-written file
	m.Poll()
	f.write("tls.crt", append(cert, intermediate.pem()...))
	if _, _, err := handshake(t, m.ServerTLSConfig(), clientConfig(t, root.pem(), nil)); err != nil {
		t.Errorf("half of a file is active: %v", err)
	}
	m.Poll()

	cert, key = intermediate.sign(t, 8, "assay://camera/top")
	camera, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	state, serverErr, _ := handshake(t, m.ServerTLSConfig(), clientConfig(t, root.pem(), &camera))
	if who, found, err := certs.Identity(state); serverErr != nil || !found || err != nil || who.Name != "top" {
		t.Fatalf("a camera of the plant's CA: got %+v, %v, %v, %v", who, found, err, serverErr)
	}
	valid := m.WatchValidity(state)
	f.write("ca.crt", append(append(root.pem(), intermediate.pem()...), intermediate.revoke(t, 8)...))
	m.Poll()
	m.Poll()
	_, serverErr, _ = handshake(t, m.ServerTLSConfig(), clientConfig(t, root.pem(), &camera))
	if serverErr == nil || !strings.Contains(serverErr.Error(), "revoked") || valid.Err() == nil {
		t.Errorf("a camera that the plant's CA revoked: got %v, its calls end with %v", serverErr, valid.Err())
	}

	// Write a revocation list without the certificate of the CA that signed it.
	f.write("ca.crt", append(root.pem(), intermediate.revoke(t, 8)...))
	m.Poll()
	m.Poll()
	if w := strings.Join(inspection.ProblemTexts(m.Warnings()), "\n"); !strings.Contains(w, "revocation list") {
		t.Errorf("got warnings %q, want one of the list that nobody signed", w)
	}

	f.write("ca.crt", intermediate.pem())
	m.Poll()
	m.Poll()
	w := strings.Join(inspection.ProblemTexts(m.Warnings()), "\n")
	if !strings.Contains(w, "does not lead") || string(m.TrustAnchors()) != string(intermediate.pem()) {
		t.Errorf("without the root: got warnings %q, want one; and callers must trust the CA below it", w)
	}
}

func TestPEMFilesFromWindows(t *testing.T) {
	windows := func(text []byte) []byte { return []byte("\ufeff" + strings.ReplaceAll(string(text), "\n", "\r\n")) }
	plant := openManager(t, certs.Config{Dir: t.TempDir()})
	f := newExternalFiles(t)
	cert, key := issueNodePEM(t, plant)
	ca, err := plant.ExportCA()
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string][]byte{
		"tls.crt": cert,
		"tls.key": key,
		"ca.crt":  plant.TrustAnchors(),
		"ca.pem":  ca,
	} {
		f.write(name, windows(text))
	}
	for _, cfg := range []certs.Config{f.config, {Dir: f.dir}} {
		if got := openManager(t, cfg).TrustAnchors(); string(got) != string(plant.TrustAnchors()) {
			t.Errorf("callers are told to trust %s, want the plant's CA", got)
		}
	}
}
