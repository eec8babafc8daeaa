package postgres

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
)

const (
	// migrationLock is the key of the advisory lock that Migrate holds: "assay" in ASCII.
	migrationLock = 0x6173736179
	// migrationLockTimeout bounds a migration's wait for a table. All nodes queue behind it meanwhile.
	migrationLockTimeout = "200ms"
)

// The SQLSTATEs of a statement that gave way to another session.
const (
	lockNotAvailable = "55P03"
	deadlockDetected = "40P01"
)

// ErrLocked means that a migration gave way to a session that uses a table, such as pg_dump. It may be tried again.
var ErrLocked = errors.New("a backup or a long query holds a table")

// Migrate calls fn with a plain pgx connection, while no other node is in Migrate. The connection waits only briefly
// for a table, and the error then wraps ErrLocked.
func Migrate(ctx context.Context, cfg Config, fn func(*sql.DB) error) error {
	t, err := cfg.load()
	if err != nil {
		return err
	}
	t.settings["lock_timeout"] = "0" // another node's migration may take long
	t.settings["idle_in_transaction_session_timeout"] = "1min"
	host := t.hosts[0]
	if len(t.hosts) > 1 {
		s, err := t.connect(ctx)
		if err != nil {
			return classify(err, true)
		}
		host = s.Config()
		s.close(ctx)
	}
	db := stdlib.OpenDB(*host, stdlib.OptionAfterConnect(func(ctx context.Context, conn *pgx.Conn) error {
		return t.prepareToMigrate(ctx, host, conn)
	}))
	defer func() { _ = db.Close() }() // releases the lock
	db.SetMaxOpenConns(1)
	lock := fmt.Sprintf("SELECT pg_advisory_lock(%d); SET lock_timeout = '%s'", migrationLock, migrationLockTimeout)
	if _, err := db.ExecContext(ctx, lock); err != nil {
		return classify(err, true)
	}
	err = fn(db)
	pe, ok := errors.AsType[*pgconn.PgError](err)
	if ok && (pe.Code == lockNotAvailable || pe.Code == deadlockDetected) {
		return fmt.Errorf("%w: %w", ErrLocked, pe)
	}
	return err
}

// prepareToMigrate checks a node's first connection, or closes it.
func (t *target) prepareToMigrate(ctx context.Context, host *pgx.ConnConfig, conn *pgx.Conn) error {
	s, err := t.prepare(ctx, host, conn)
	if err != nil {
		return err
	}
	if err = t.fence.Check(s.position); err != nil {
		err = fmt.Errorf("%s: %w", s.host, err)
	} else if s.pooled {
		// A pooler in transaction mode hands the idle session to this second client, which then finds its mark.
		var second *session
		if second, err = t.open(ctx, host); err == nil {
			second.close(ctx)
		}
	}
	if err != nil {
		s.close(ctx)
	}
	return err
}
