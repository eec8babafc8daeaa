package pgserver

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/assay-vision/assay/internal/testutil/poll"
)

func TestIntegrationServerDiesWithItsParent(t *testing.T) {
	const parentEnv = "ASSAY_TEST_POSTGRES_PARENT"
	if os.Getenv(parentEnv) != "" {
		s, err := Start(t.Context(), "fsync=off")
		if err != nil {
			t.Fatal(err)
		}
		fmt.Printf("started %q %q\n", s.Addr(), s.DataDir())
		t.Fatal(syscall.Kill(os.Getpid(), syscall.SIGKILL))
	}
	parent := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	parent.Env = append(os.Environ(), parentEnv+"=1")
	out, _ := parent.Output()
	var addr, dir string
	if _, err := fmt.Sscanf(string(out), "started %q %q", &addr, &dir); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	// Check the port first and on its own, because another test may reserve it before the data is deleted.
	poll.Until(t, "the server is gone", func() error {
		if conn, err := net.Dial("tcp", addr); err == nil {
			_ = conn.Close()
			return fmt.Errorf("it listens at %s", addr)
		}
		return nil
	})
	poll.Until(t, "the data is gone", func() error {
		if _, err := os.Stat(dir); !os.IsNotExist(err) {
			return fmt.Errorf("%s is still there", dir)
		}
		return nil
	})
}
