package postgres

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// session is a configured connection to a writable PostgreSQL server.
type session struct {
	*pgx.Conn
	host     string // host:port
	socket   net.Conn
	position Position // position is the server's fencing token. It is zero if no Fence is configured.
	pooled   bool     // the connection goes through a pooler
	fence    *Fence
}

// sessionMark is a custom PostgreSQL setting that is used to detect a connection pooler that shares sessions between
// clients. Each connection sets it to its own random value.
const sessionMark = "assay.session"

// undefinedTable is the SQLSTATE of a query on a table that does not exist.
const undefinedTable = "42P01"

var errSharedSession = errors.New("a connection pooler shares the session with other clients, so its settings and " +
	"locks are unreliable: give PgBouncer pool_mode = session, and keep its server_reset_query")

// open connects to one host and reads the server's fencing token. It does not check whether that token is outdated.
func (t *target) open(ctx context.Context, host *pgx.ConnConfig) (*session, error) {
	conn, err := pgx.ConnectConfig(ctx, host)
	if err != nil {
		return nil, err
	}
	return t.prepare(ctx, host, conn)
}

// prepare configures a new connection and wraps it in a session. It closes the connection on error.
func (t *target) prepare(ctx context.Context, host *pgx.ConnConfig, conn *pgx.Conn) (*session, error) {
	s := &session{
		Conn:   conn,
		host:   net.JoinHostPort(host.Host, strconv.Itoa(int(host.Port))),
		socket: conn.PgConn().Conn(),
		fence:  t.fence,
	}
	limited, cancel := context.WithTimeout(ctx, host.ConnectTimeout)
	defer cancel()
	err := s.configure(limited, t.settings)
	if err == nil && t.fence != nil {
		err = s.readPosition(limited)
	}
	if err != nil {
		s.close(ctx)
		return nil, fmt.Errorf("%s: %w", s.host, err)
	}
	return s, nil
}

// configure applies the session's settings, and reads them back in a second transaction to verify them. The settings
// are sent as SQL, because poolers refuse or drop settings in the startup message.
func (s *session) configure(ctx context.Context, settings map[string]string) error {
	pg := s.PgConn()
	if e := pg.ParameterStatus("server_encoding"); e != "UTF8" {
		return fmt.Errorf("the database has encoding %s: create it with ENCODING 'UTF8'", e)
	}
	settings = maps.Clone(settings)
	settings[sessionMark] = rand.Text()
	list, err := json.Marshal(settings)
	if err != nil {
		return err
	}
	const eachSetting = " FROM json_each_text($1::json)"
	var set, get pgconn.Batch
	set.ExecParams("SELECT current_setting('"+sessionMark+"', true)", nil, nil, nil, nil)
	set.ExecParams("SELECT key, set_config(key, value, false)"+eachSetting, [][]byte{list}, nil, nil, nil)
	sent, err := pg.ExecBatch(ctx, &set).ReadAll()
	if err != nil {
		return fmt.Errorf("set the session's settings: %w", err)
	}
	get.ExecParams("SELECT current_setting('transaction_read_only'), pg_backend_pid()", nil, nil, nil, nil)
	get.ExecParams("SELECT key, current_setting(key, true)"+eachSetting, [][]byte{list}, nil, nil, nil)
	// Raise synchronous_commit if it would not wait for the disk and a synchronous replica. All other values wait.
	get.ExecParams(`SELECT set_config('synchronous_commit', 'on', false)
		WHERE current_setting('synchronous_commit') IN ('off', 'local')`, nil, nil, nil, nil)
	read, err := pg.ExecBatch(ctx, &get).ReadAll()
	if err != nil {
		return fmt.Errorf("read the session's settings: %w", err)
	}

	if len(sent[0].Rows[0][0]) > 0 {
		return errSharedSession
	}
	// Compare the settings that we sent with those that we read back. A difference means that the session is shared
	// with other clients.
	for i, want := range sent[1].Rows {
		if got := read[1].Rows[i][1]; string(got) != string(want[1]) {
			return fmt.Errorf("%s was set to %q and is %q: %w", want[0], want[1], got, errSharedSession)
		}
	}
	// Refuse a standby, because it may lag. Whether a part may pass must never be decided on stale data.
	if string(read[0].Rows[0][0]) == "on" {
		return pgconn.ErrReadOnlyConnection
	}
	s.pooled = string(read[0].Rows[0][1]) != fmt.Sprint(pg.PID())
	return nil
}

// readPosition queries the server's Position, which needs no special privileges. It takes the timeline from the name of
// the current WAL file, because the control file is updated only at the first checkpoint after a promotion.
func (s *session) readPosition(ctx context.Context) error {
	query := `SELECT d.*, c.system_identifier, ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint
		FROM (` + s.fence.query + `) d, pg_control_system() c`
	p := &s.position
	err := s.QueryRow(ctx, query, pgx.QueryExecModeExec).Scan(&p.Database, &p.Accepted, &p.System, &p.TimelineID)
	if pe, ok := errors.AsType[*pgconn.PgError](err); err == nil || ok && pe.Code == undefinedTable {
		return nil
	}
	return fmt.Errorf("read the server's timeline: %w", err)
}

func (s *session) close(ctx context.Context) {
	s.fence.forget(s)
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = s.Close(ctx) // the socket is closed in any case
}
