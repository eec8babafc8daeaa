package postgres_test

import (
	"errors"
	"log/slog"
	"math"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/internal/postgres"
)

func TestFenceRefusesSupersededServers(t *testing.T) {
	at := func(system int64, id uint32, accepted int64) postgres.Position {
		return postgres.Position{
			Database:     "db",
			FencingToken: postgres.FencingToken{System: system, TimelineID: id, Accepted: accepted},
		}
	}
	type heard = []postgres.Position
	for name, c := range map[string]struct {
		heard   heard
		server  postgres.Position
		refused bool
	}{
		"the same timeline":                    {heard{at(1, 2, 0)}, at(1, 2, 0), false},
		"a promoted replica":                   {heard{at(1, 2, 0)}, at(1, 3, 0), false},
		"the old primary":                      {heard{at(1, 2, 0), at(1, 1, 0)}, at(1, 1, 0), true},
		"another system":                       {heard{at(1, 2, 0)}, at(2, 1, 0), false},
		"the old primary of an earlier system": {heard{at(1, 2, 0), at(2, 1, 0)}, at(1, 1, 0), true},
		"an accepted restore, and old gossip":  {heard{at(1, 1, 5), at(1, 2, 0)}, at(1, 1, 5), false},
		"an acceptance that was missed":        {heard{at(1, 2, 0)}, at(1, 1, 5), false},
		"the server before an acceptance":      {heard{at(1, 2, 0), at(1, 1, 5)}, at(1, 2, 0), true},
		"the system before an accepted move":   {heard{at(2, 1, 5)}, at(1, 9, 0), true},
		"a failover after an acceptance":       {heard{at(1, 2, 5)}, at(1, 1, 5), true},
		"an empty database":                    {heard{at(1, 2, 5)}, postgres.Position{}, false},
		"gossip that nothing could follow":     {heard{at(1, 1, math.MaxInt64)}, at(1, 1, 0), false},
	} {
		file := filepath.Join(t.TempDir(), "fence")
		for _, life := range []string{"first", "restarted"} {
			fence, err := postgres.OpenFence(file, "", slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			for _, p := range c.heard {
				fence.Raise(p)
			}
			c.heard = nil
			if err := fence.Check(c.server); errors.Is(err, postgres.ErrFenced) != c.refused {
				t.Errorf("%s, %s: got %v, want refused: %t", name, life, err, c.refused)
			}
		}
	}
}
