package store

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/assay-vision/assay/inspection"
)

func TestOwnStationsOfAStoppedNode(t *testing.T) {
	frame := func(station string) journalRecord {
		return journalRecord{Entries: []inspection.Entry{{Key: inspection.FrameKey{Line: "L", Station: station}}}}
	}
	now := time.Now()
	log := newStationLog(10)
	log.add(11, frame("stood-in"), now.Add(-2*ownStationFor))
	log.add(12, frame("own"), now)
	log.add(13, journalRecord{Orders: []inspection.JobOrder{{Line: "L", Station: "ordered"}}}, now)
	want := lastProcess{Starts: 3, Stopped: true, After: 11, Stations: []string{"L/ordered", "L/own"}}
	if diff := cmp.Diff(want, log.stopped(3)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	log.add(14, journalRecord{Receipt: &receipt{}}, now)
	for position, othersWait := range map[int64]bool{13: true, 14: false} {
		row := journalRow{starts: 3, position: position, dataLoss: 1, lastProcess: log.stopped(3).encode()}
		if got := row.mayHaveLost("L/other"); got != othersWait || !row.mayHaveLost("L/own") {
			t.Errorf("shipped up to %d, with a receipt at 14: other stations wait: %t, want %t",
				position, got, othersWait)
		}
	}
}

func TestSharedSchemaVersionIsTheLastMigration(t *testing.T) {
	files, err := fs.Glob(embedded, "migrations/postgres/*.sql")
	if err != nil || len(files) != sharedSchemaVersion {
		t.Fatalf("got migrations %q, %v; want %d", files, err, sharedSchemaVersion)
	}
	last, err := embedded.ReadFile(files[len(files)-1])
	want := fmt.Sprintf("UPDATE server SET oldest_version = %d;", sharedSchemaVersion)
	if err != nil || !strings.Contains(string(last), want) {
		t.Errorf("an older node that was cut off could use the new schema: end the last migration with %q", want)
	}
}
