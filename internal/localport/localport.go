// Package localport reserves ports on 127.0.0.1 for demos, tests and benchmarks. Use it for a server that cannot bind
// port 0, or that must get the same port again after a restart.
//
// It is not enough to find a free port, because somebody else can find the same port before the server binds it. So
// ports are used in pairs. The owner of a reservation listens on the even port, which serves as a lock between
// processes, and gives the next, odd port to its server. The system releases the lock when the owner exits.
//
// scripts/child_node.py and web/e2e/support/network.ts follow the same protocol.
package localport

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"time"
)

// The pairs lie below the ephemeral ports, which the system gives to outgoing connections and to listeners on port 0.
const (
	firstPort = 10000
	pairs     = 3000
)

// held contains the reserved ports, because the garbage collector would close a lock to which nothing refers.
var held sync.Map

// Port is a reserved port.
type Port struct {
	// Number is the port that the server may bind.
	Number int
	lock   net.Listener
}

// Reserve returns a port on which nothing listens. No other caller on this machine gets the same port until Release is
// called or this process exits.
func Reserve() (p *Port, err error) {
	for _, pair := range rand.Perm(pairs) {
		if p, err = reserve(firstPort + 2*pair + 1); err == nil {
			return p, nil
		}
	}
	return nil, fmt.Errorf("no port from %d to %d can be reserved: %w", firstPort, firstPort+2*pairs-1, err)
}

func reserve(number int) (*Port, error) {
	lock, err := net.Listen("tcp", address(number-1))
	if err != nil {
		return nil, err
	}
	// An unrelated program, or a server that has outlived its owner, may use the port without the lock. Probe by
	// connecting, because a child process that is being forked would keep a probing listener open for a moment.
	if conn, err := net.DialTimeout("tcp", address(number), 5*time.Second); err == nil {
		return nil, errors.Join(fmt.Errorf("port %d is in use", number), conn.Close(), lock.Close())
	}
	p := &Port{Number: number, lock: lock}
	held.Store(p, true)
	return p, nil
}

func address(number int) string { return "127.0.0.1:" + strconv.Itoa(number) }

// Addr returns the port's host:port.
func (p *Port) Addr() string { return address(p.Number) }

// Release ends the reservation. It may be called twice.
func (p *Port) Release() {
	held.Delete(p)
	_ = p.lock.Close() // An error only means that the lock is closed already.
}
