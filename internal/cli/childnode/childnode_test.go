package childnode

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/addressfile"
)

func TestFreeAddrsAreNotEphemeralAndComeOnce(t *testing.T) {
	seen := map[string]bool{}
	for range 150 {
		addrs, err := FreeAddrs(2)
		if err != nil || len(addrs) != 2 {
			t.Fatalf("got %v, %v; want two addresses", addrs, err)
		}
		for _, a := range addrs {
			if seen[a] || netip.MustParseAddrPort(a).Port() >= 32768 {
				t.Fatalf("%s came twice, or is ephemeral", a)
			}
			seen[a] = true
		}
	}
}

// fakeNode writes a shell script that stands in for assayd. The script runs in dir.
func fakeNode(t *testing.T, script string) (program, dir string) {
	t.Helper()
	dir = t.TempDir()
	program = filepath.Join(dir, "assayd")
	err := errors.Join(
		os.WriteFile(program, []byte("#!/bin/sh\ncd '"+dir+"'\n"+script+"\n"), 0o700),
		os.Mkdir(filepath.Join(dir, "data"), 0o700),
	)
	if err != nil {
		t.Fatal(err)
	}
	return program, dir
}

const publish = `echo '{"grpc": "127.0.0.1:1", "http": "127.0.0.1:2"}' >new && mv new data/addresses.json`

func TestIntegrationStartReportsTheLogOfANodeThatExited(t *testing.T) {
	for when, before := range map[string]string{"before it listens": "", "before it is ready": publish} {
		program, dir := fakeNode(t, before+"\necho 'disk is full' >&2\nexit 1")
		_, err := Start(t.Context(), program, dir, func(string) {})
		if !errors.Is(err, ErrEnded) || !strings.Contains(err.Error(), "disk is full") {
			t.Errorf("%s: got %v, want what the node wrote", when, err)
		}
	}
}

func TestIntegrationLaunchIgnoresTheAddressesOfAKilledNode(t *testing.T) {
	program, dir := fakeNode(t, "[ ! -e data/addresses.json ] && "+publish+" && exec sleep 600")
	if err := addressfile.Write(filepath.Join(dir, "data"), addressfile.Addresses{GRPC: "stale"}); err != nil {
		t.Fatal(err)
	}
	n, err := Launch(t.Context(), program, dir)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Kill()
	if want := (addressfile.Addresses{GRPC: "127.0.0.1:1", HTTP: "127.0.0.1:2"}); n.Addresses != want {
		t.Errorf("got %+v, want %+v", n.Addresses, want)
	}
}

// The benchmarks launch old builds of assayd, which do not write their listening addresses to a file. Launch must not
// need that file when the ports are fixed.
func TestIntegrationNodeWithFixedPortsNeedsNoAddressFile(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	addr := server.Listener.Addr().String()
	program, dir := fakeNode(t, "exec sleep 600")
	n, err := Launch(t.Context(), program, dir, "listen.grpc=127.0.0.1:1", "listen.http="+addr)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Kill()
	if n.HTTP != addr {
		t.Errorf("got %s, want %s", n.HTTP, addr)
	}
}
