package store

import (
	"github.com/assay-vision/assay/internal/report/alarm"
)

// clearAlarmsOf ends the alarms of a station that is being retired, because no later part could end them. The alarms
// about parts that have passed wrongly stay until a person acknowledges them.
func (t *Tx) clearAlarmsOf(line, station string) error {
	const active = "SELECT id FROM alarms WHERE cleared = 0 AND line = $1 AND station = $2 AND kind NOT IN ($3, $4)"
	ids, err := SelectValues[string](active, line, station,
		string(alarm.ExpiryCorrected), string(alarm.RollbackPassesDefects)).All(t.ctx, t)
	if err != nil {
		return err
	}
	cleared := make([]alarm.Alarm, len(ids))
	for i, id := range ids {
		cleared[i] = alarm.Alarm{ID: id, ClearedAt: t.WallClock()}
	}
	return t.RecordAlarms(cleared)
}
