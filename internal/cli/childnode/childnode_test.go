package childnode

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFreeAddrsAreNotEphemeralAndComeOnce(t *testing.T) {
	seen := map[string]bool{}
	for range 500 {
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

func TestIntegrationWaitReadyReportsTheLogOfANodeThatExited(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "assayd")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho 'address in use' >&2\nexit 1\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	n, err := Launch(program, dir)
	if err != nil {
		t.Fatal(err)
	}
	err = n.WaitReady(t.Context(), func(string) {})
	if err == nil || !strings.Contains(err.Error(), "address in use") {
		t.Errorf("got %v, want what the node wrote", err)
	}
}
