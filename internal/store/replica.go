package store

import (
	"database/sql"

	"github.com/assay-vision/assay/inspection"
)

// replicaWarningQuery returns a query that yields a warning if commits wait for PostgreSQL's synchronous replica. A
// replica that has stopped is missing from pg_stat_replication. One that hangs or is cut off stays listed for a minute,
// and shows in the sessions that wait for it. The query needs no special privileges.
func replicaWarningQuery() Query[inspection.Problem] {
	scan := func(*sql.Rows) (inspection.Problem, error) {
		return inspection.Problemf("REPLICA_WAITS",
			"the database's commits wait for its synchronous replica, so parts are refused: start the replica, "+
				"or empty synchronous_standby_names on the primary to carry on without it"), nil
	}
	return NewQuery(scan, `SELECT 1 WHERE current_setting('synchronous_standby_names') <> '' AND (
		NOT EXISTS (SELECT 1 FROM pg_stat_replication) OR EXISTS (SELECT 1 FROM pg_stat_activity
			WHERE wait_event = 'SyncRep' AND query_start < clock_timestamp() - interval '1 second'))`)
}
