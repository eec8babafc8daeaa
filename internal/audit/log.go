package audit

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
)

// recordTimeout is how long Record waits for its turn at the database before it spools the entry.
const recordTimeout = 2 * time.Second

// Store holds the chain; see package store.
type Store interface {
	AppendAudit(ctx context.Context, entries ...inspection.AuditEntry) error
}

// Config configures a Log.
type Config struct {
	Node string
	Dir  string // the log's own directory; it is created
	Now  func() time.Time
}

// Log is the audit log as one node sees it. It is safe for concurrent use.
type Log struct {
	cfg   Config
	store Store
	log   *slog.Logger
}

var _ inspection.Auditor = (*Log)(nil)

// Open returns the log. The caller calls Flush about once a second.
func Open(cfg Config, store Store, log *slog.Logger) (*Log, error) {
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("audit: %w", err)
	}
	return &Log{cfg: cfg, store: store, log: log}, nil
}

// Record adds an entry for a change that has happened. If the database does not take it, Flush adds it later, once.
func (l *Log) Record(ctx context.Context, e inspection.AuditEntry) {
	e.Actor = cmp.Or(e.Actor, inspection.ActorOf(ctx))
	e.ID = cmp.Or(e.ID, rand.Text()) // a commit that seemed to fail may have succeeded
	if e.At.IsZero() {
		e.At = l.cfg.Now()
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	refused := l.store.AppendAudit(ctx, e)
	if refused == nil {
		return
	}
	if err := l.spool(e); err != nil {
		l.log.Error("an audit entry is lost", "entry", e, "error", errors.Join(refused, err))
	}
}

// spool keeps entries in a file of their own. The names sort by time.
func (l *Log) spool(entries ...inspection.AuditEntry) error {
	data, err := json.Marshal(entries)
	if err != nil {
		return err
	}
	name := fmt.Sprintf("spool-%020d-%s.json", l.cfg.Now().UnixNano(), rand.Text())
	return atomicfile.Write(filepath.Join(l.cfg.Dir, name), data, 0o600)
}

// Flush adds the spooled entries to the log.
func (l *Log) Flush(ctx context.Context) error {
	files, err := filepath.Glob(filepath.Join(l.cfg.Dir, "spool-*.json"))
	if err != nil {
		return err
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		var entries []inspection.AuditEntry
		if err := json.Unmarshal(data, &entries); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		if err := l.store.AppendAudit(ctx, entries...); err != nil {
			return err
		}
		if err := os.Remove(file); err != nil {
			return err
		}
	}
	return nil
}
