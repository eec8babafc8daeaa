package localport

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/testutil/poll"
)

func mustReserve(t *testing.T) *Port {
	t.Helper()
	p, err := Reserve()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// No server binds these ports. If the two processes only looked for free ports, they would share about 30 of them.
func TestIntegrationTwoProcessesNeverGetTheSamePort(t *testing.T) {
	const (
		childEnv = "ASSAY_TEST_PORTS_CHILD"
		each     = 300
	)
	addrs := map[string]bool{}
	for range each {
		addrs[mustReserve(t).Addr()] = true
	}
	defer held.Range(func(p, _ any) bool {
		p.(*Port).Release()
		return true
	})
	if os.Getenv(childEnv) != "" {
		for addr := range addrs {
			fmt.Println(addr)
		}
		return
	}
	runtime.GC() // A reservation must last even if its owner remembers only the address.
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), childEnv+"=1")
	out, err := child.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for word := range strings.FieldsSeq(string(out)) {
		if strings.HasPrefix(word, "127.") {
			addrs[word] = true
		}
	}
	if len(addrs) != 2*each {
		t.Errorf("got %d different ports, want %d", len(addrs), 2*each)
	}
}

func TestPortOfAServerThatOutlivedItsOwnerIsNotGivenAway(t *testing.T) {
	p := mustReserve(t)
	server, err := net.Listen("tcp", p.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	p.Release()
	// Another process may have the lock for a moment, while it probes the same port.
	poll.UntilTrue(t, "the lock is free, and the server is found", func() bool {
		_, err := reserve(p.Number)
		if err == nil {
			t.Fatal("got the port of the running server")
		}
		return err.Error() == fmt.Sprintf("port %d is in use", p.Number)
	})
}
