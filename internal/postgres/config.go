// Package postgres is a small database/sql driver over pgx that sends many statements in one round trip. It also finds
// the primary among several hosts, and fences off a former primary after a failover. The schema and the queries belong
// to package store.
package postgres

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/assay-vision/assay/inspection"
)

// Config specifies how to connect to a database.
type Config struct {
	// URL has the form postgres://user@host[,host]/database, and must not contain a password. It may have libpq's query
	// parameters. Any other parameter is sent as a server setting, and overrides sessionDefaults.
	URL string
	// PasswordFile is the optional path of a file that contains the password. The file is read for each new connection,
	// so the password can be rotated.
	PasswordFile string
	// Fence prevents connections to a former primary. If it is nil, any writable server is used.
	Fence *Fence
}

// sessionDefaults are the server settings of the store's connections.
var sessionDefaults = map[string]string{
	// Force index scans, which every statement is written for. Otherwise the planner chooses a full scan while a table
	// is small, and keeps that plan as the table grows.
	"enable_seqscan":                  "off",
	"enable_bitmapscan":               "off",
	"enable_hashjoin":                 "off",
	"enable_mergejoin":                "off",
	"jit":                             "off",
	"max_parallel_workers_per_gather": "0",
	"plan_cache_mode":                 "force_generic_plan",
	// With Memoize, PostgreSQL 15.18 can compute a subquery inside a lateral join once, and use it for every row.
	"enable_memoize": "off",
	// Use short timeouts, so that a node that freezes or loses its network inside a transaction cannot keep the write
	// lock.
	"idle_in_transaction_session_timeout": "2s",
	"lock_timeout":                        "10s",
	"tcp_user_timeout":                    "3000",
	"tcp_keepalives_idle":                 "1",
	"tcp_keepalives_interval":             "1",
}

// startupDefaults are the parameters sent in the startup message. Connection poolers support these parameters.
var startupDefaults = map[string]string{"application_name": "assayd", "client_encoding": "UTF8"}

const connectTimeout = 5 * time.Second

// Validate checks the URL without connecting. The error gives the reason and the remedy, and never a password.
func (c Config) Validate() error {
	_, err := c.parse()
	return err
}

func (c Config) parse() (*pgx.ConnConfig, error) {
	scheme, rest, _ := strings.Cut(c.URL, "://")
	if scheme != "postgres" && scheme != "postgresql" {
		return nil, errors.New("is not a PostgreSQL URL: write it like postgres://assay@db1/assay?sslmode=verify-full")
	}
	user, _, hasUser := strings.Cut(rest, "@")
	_, query, _ := strings.Cut(rest, "?")
	params, _ := url.ParseQuery(query) // Ignore the error, because pgx.ParseConfig reports a malformed query below.
	if hasUser && strings.Contains(user, ":") || params.Has("password") || params.Has("sslpassword") {
		return nil, errors.New(
			"contains a password, which `assayd config` would print: move it to record.password_file",
		)
	}
	cfg, err := pgx.ParseConfig(c.URL)
	if err != nil {
		return nil, err
	}
	// Check the parsed configuration rather than the URL, because PGHOST, PGSSLMODE and service files also affect it.
	for _, a := range append([]*pgconn.FallbackConfig{{Host: cfg.Host, TLSConfig: cfg.TLSConfig}}, cfg.Fallbacks...) {
		if !isLocal(a.Host) && (a.TLSConfig == nil || a.TLSConfig.InsecureSkipVerify) {
			return nil, fmt.Errorf("reaches %s without verified TLS, so others on the network could change verdicts: "+
				"add sslmode=verify-full, and sslrootcert=FILE for the plant's CA", a.Host)
		}
	}
	if cfg.ConnectTimeout == 0 {
		cfg.ConnectTimeout = connectTimeout
	}
	// Ignore the URL's target_session_attrs. This package checks for itself that each server is writable.
	cfg.ValidateConnect = nil
	cfg.DialFunc = dial
	return cfg, nil
}

func isLocal(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || strings.HasPrefix(host, "/") || err == nil && ip.IsLoopback()
}

// target is the resolved configuration for a new connection.
type target struct {
	hosts    []*pgx.ConnConfig
	settings map[string]string
	fence    *Fence
}

// load prepares the settings for a new connection. It reads the password and the certificates from disk on every call.
func (c Config) load() (*target, error) {
	cfg, err := c.parse()
	if err != nil {
		return nil, fmt.Errorf("record.url %w", err)
	}
	if c.PasswordFile != "" {
		b, err := os.ReadFile(c.PasswordFile)
		if err != nil {
			return nil, fmt.Errorf("read record.password_file: %w", err)
		}
		cfg.Password = strings.TrimRight(string(inspection.PlainText(b)), "\r\n")
	}
	settings := maps.Clone(sessionDefaults)
	startup := maps.Clone(startupDefaults)
	for name, value := range cfg.RuntimeParams {
		if startup[name] != "" || name == "options" { // "options" is only valid at startup
			startup[name] = value
		} else {
			settings[name] = value
		}
	}
	cfg.RuntimeParams = startup
	return &target{hosts: byHost(cfg), settings: settings, fence: c.Fence}, nil
}

// classify wraps err in ErrInvalid if the server will always refuse the data, and in ErrNotReady if the failure may be
// temporary.
func classify(err error, disconnected bool) error {
	class := ""
	if pe, ok := errors.AsType[*pgconn.PgError](err); ok && len(pe.Code) == 5 {
		class = pe.Code[:2]
	}
	switch class {
	case "22", "23", "54": // data exception, constraint, value too large
		return fmt.Errorf("%w: the shared database refuses the data: %w", inspection.ErrInvalid, err)
	// Errors in these SQLSTATE classes may be temporary: a lost connection, a read-only server, a deadlock, a lack of
	// resources, a busy lock, a shutdown, or an I/O error.
	case "08", "25", "40", "53", "55", "57", "58":
	default:
		if !disconnected {
			return err
		}
	}
	return fmt.Errorf("%w: the shared database is unavailable: %w: check the server that record.url names",
		inspection.ErrNotReady, err)
}
