package rollback

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/google/uuid"

	"github.com/assay-vision/assay/internal/plant/catalog"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/store"
)

// raise records that the restored version has passed some confirmed defects in the given replay. If `passed` is 0, it
// records that the replay could not judge them. Each affected station gets one alarm for a rollback, however often
// raise is called.
func (w Watcher) raise(ctx context.Context, r catalog.Rollback, replayID string, passed int) error {
	name := r.Effect.Draft.Recipe.Name
	from := r.Change.At.UTC().Format(time.RFC3339)
	count, finding := "", "could not be tested on its confirmed defects"
	if passed > 0 {
		count = strconv.Itoa(passed)
		finding = "passes " + count + " of its confirmed defects"
	}
	message := fmt.Sprintf("since its rollback, recipe %s %s (see 'assay replay show %s'): release a version that "+
		"finds them, list the affected parts with 'assay replay %[1]s --contain --from %[4]s', and then acknowledge "+
		"this alarm", name, finding, replayID, from)
	stations, err := w.stationsOf(ctx, name, r.Change.At)
	if err != nil {
		return err
	}
	var alarms []alarm.Alarm
	for _, key := range stations {
		key.Kind = alarm.RollbackPassesDefects
		key.Subject = name + "/" + from + "/" + count
		id := uuid.NewSHA1(uuid.Nil, fmt.Appendf(nil, "%s %q %q", identity(r), key.Line, key.Station))
		alarms = append(alarms, alarm.Alarm{ID: id.String(), Key: key, Message: message, RaisedAt: w.Store.WallClock()})
	}
	if err := w.Store.DB().Transact(ctx, func(t *store.Tx) error { return t.RecordAlarms(alarms) }); err != nil {
		return fmt.Errorf("record the alarm: %w", err)
	}
	w.Store.DB().Notify()
	return nil
}

// stationsOf returns the stations that have run a recipe from a day before its rollback on, so that the alarm does not
// reach the PLCs of other products. If there are none, it returns one key without a station, for the whole plant.
func (w Watcher) stationsOf(ctx context.Context, recipe string, rolledBack time.Time) ([]alarm.Key, error) {
	const from = "stats_parts WHERE step >= $1 AND recipe = $2 GROUP BY line, station"
	keys, err := store.ReadAll(ctx, w.Store.DB().Queries, store.SelectRows(func(k *alarm.Key) []store.Column {
		return []store.Column{{"line", &k.Line}, {"station", &k.Station}}
	}, from, rolledBack.Add(-24*time.Hour).Unix(), recipe))
	if err != nil {
		return nil, fmt.Errorf("find the recipe's stations: %w", err)
	}
	if len(keys) == 0 {
		return []alarm.Key{{}}, nil
	}
	return keys, nil
}
