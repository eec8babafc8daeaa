package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// reverifyPaces is how many paces a member stays verified without another handshake: certificates can be revoked.
const reverifyPaces = 10

// verifyMembers sets Member.Verified until ctx ends. This node's own calls do not depend on it, for each connection
// has its handshake. Cameras do: they fail over to the addresses that a node names, and take verdicts from there.
func (m *Membership) verifyMembers(ctx context.Context) {
	for round := 0; ctx.Err() == nil; round++ {
		changed := m.Changed()
		var handshakes sync.WaitGroup
		for _, o := range m.Members() {
			if !o.Verified || round%reverifyPaces == 0 {
				handshakes.Go(func() { m.verify(ctx, o) })
			}
		}
		handshakes.Wait()
		select {
		case <-changed:
		case <-time.After(m.cfg.Pace):
		case <-ctx.Done():
		}
	}
}

func (m *Membership) verify(ctx context.Context, o Member) {
	ctx, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	raw, err := (&net.Dialer{}).DialContext(ctx, "tcp", o.GRPC)
	if err != nil {
		return // gossip finds out whether it is dead
	}
	defer raw.Close()
	conn, _, err := m.cfg.Transport(o).ClientHandshake(ctx, o.GRPC, raw)
	if err == nil {
		_ = conn.Close()
	} else if !errors.Is(err, inspection.ErrUnauthenticated) && !errors.As(err, new(tls.RecordHeaderError)) {
		return // it is busy, starting or stopping, which says nothing about who it is
	}
	if m.roster.setVerified(o, err) {
		m.log.Warn(
			"a member does not prove that it is a node: nothing is exchanged with it",
			"member",
			o.Name,
			"grpc",
			o.GRPC,
			"err",
			err,
		)
	}
}

// setVerified records the outcome of a handshake, and reports whether it is a new rejection.
func (r *roster) setVerified(o Member, rejected error) (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.alive[o.ID]
	if m == nil || m.endpoint() != o.endpoint() {
		return false
	}
	first = rejected != nil && m.rejected == nil
	m.rejected = rejected
	if verified := rejected == nil; verified != m.Verified {
		m.Verified = verified
		r.publish(true)
	}
	return first
}

// Rejected returns a warning for each member that failed to prove that it is a node, or has another protocol or
// database.
func (m *Membership) Rejected() (warnings []string) {
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	for _, o := range m.roster.alive {
		if why := m.roster.self.mismatch(o.Member); why != "" {
			warnings = append(warnings, why)
		}
		if o.rejected != nil {
			warnings = append(warnings, fmt.Sprintf("member %q at %q does not prove that it is a node: %v: "+
				"if it is yours, give it a certificate for its node.name (docs/security.md, Nodes); "+
				"if not, stop it and set a new cluster.key_file",
				o.Name, o.GRPC, o.rejected))
		}
	}
	slices.Sort(warnings)
	return warnings
}
