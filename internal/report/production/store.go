package production

import (
	"database/sql"
	"path"
	"strings"
	"time"

	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// eventQueries contains the SQL query for each kind of event. Each query selects (time, station, recipe, subject) for
// the production line $1. eventsOf appends the time range, as $2 and $3.
var eventQueries = map[string]string{
	"job_order":    "SELECT at, station, recipe, lot FROM job_orders WHERE line = $1",
	"failed_check": "SELECT at, station, recipe, serial FROM challenge_events WHERE line = $1 AND kind = 'wrong'",
	"light":        "SELECT at, station, recipe, camera FROM stats_lighting WHERE line = $1",
	"camera_fault": `SELECT at, station, '', subject FROM (SELECT raised_at AS at, line, station, subject FROM alarms
		WHERE kind IN ('camera_away', 'frozen_camera')) a WHERE line = $1`,
	// The subject of these audit entries is LINE/STATION/CAMERA.
	"camera": `SELECT at, '', '', subject FROM audit_log
		WHERE action IN ('camera.add', 'camera.change', 'camera.remove', 'calibration.change')
		AND before_text <> after_text AND substr(subject, 1, length(CAST($1 AS TEXT)) + 1) = $1 || '/'`,
}

func eventsOf(kind, line string, from, to time.Time) store.Query[*assayv1.LineEvent] {
	scan := func(rows *sql.Rows) (*assayv1.LineEvent, error) {
		e := &assayv1.LineEvent{Kind: kind}
		var micros int64
		err := rows.Scan(&micros, &e.Station, &e.Recipe, &e.Subject)
		e.Time = proto.FromTime(time.UnixMicro(micros))
		if kind == "camera" {
			e.Station = strings.TrimPrefix(path.Dir(e.Subject), line+"/")
			e.Subject = path.Base(e.Subject)
		}
		return e, err
	}
	text := eventQueries[kind] + " AND at >= $2 AND at < $3 ORDER BY at DESC LIMIT 1000"
	return store.NewQuery(scan, text, line, from.UnixMicro(), to.UnixMicro())
}
