package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Accept makes the nodes trust the writable server in cfg as the primary, by giving it a fencing token higher than all
// earlier ones. It returns the server's address.
//
// To publish the token, Accept runs the SQL statement `update`, with the new FencingToken.Accepted as $1. cfg.Fence
// must be set, although Accept bypasses it when connecting.
//
// Accept returns ErrRefused if several hosts are writable or the database is empty.
func Accept(ctx context.Context, cfg Config, update string) (host string, err error) {
	t, err := cfg.load()
	if err != nil {
		return "", err
	}
	var writable []*session
	var failures error
	for _, host := range t.hosts {
		s, err := t.open(ctx, host)
		if err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		writable = append(writable, s)
	}
	defer func() {
		for _, s := range writable {
			s.close(ctx)
		}
	}()
	switch {
	case len(writable) == 0:
		return "", classify(failures, true)
	case len(writable) > 1:
		return "", fmt.Errorf("%w: both %s and %s are writable: stop the one that the nodes must not use",
			inspection.ErrRefused, writable[0].host, writable[1].host)
	case writable[0].position.Database == "":
		return "", fmt.Errorf("%w: the database at %s is empty: restore the backup first",
			inspection.ErrRefused, writable[0].host)
	}
	s := writable[0]
	// The new fencing token must exceed all earlier ones. Tokens are timestamps, so the current time normally does. In
	// case the clock is behind, also go above the latest tokens that this node and the server know.
	known, _ := cfg.Fence.Latest(s.position.Database)
	accepted := max(time.Now().UnixMicro(), known.Accepted+1, s.position.Accepted+1)
	_, err = s.Exec(ctx, update, accepted)
	return s.host, err
}
