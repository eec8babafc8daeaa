package postgres_test

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

func TestValidate(t *testing.T) {
	const ok, noTLS = "<nil>", "without verified TLS"
	t.Setenv("PGHOST", "db9")
	t.Setenv("PGSSLMODE", "")
	for url, want := range map[string]string{
		"postgres://u@127.0.0.1/d":                        ok,
		"postgres://u@[::1]:5433/d":                       ok,
		"postgres:///d?host=/run/postgresql":              ok,
		"postgres://u@db1:5432,db2/d?sslmode=verify-full": ok,
		"postgres://u@db1/d":                              noTLS,
		"postgres://u@db1/d?sslmode=require":              noTLS,
		"postgres://u@db1/d?sslmode=verify-ca":            noTLS,
		"postgres://u@localhost,db2/d":                    noTLS,
		"postgres://u@localhost/d?host=db2":               noTLS,
		"postgres:///d":                                   noTLS,
		"postgres://u:s3cret@localhost/d":                 "password_file",
		"postgres://u@localhost/d?password=s3cret":        "password_file",
		"host=db1 password=s3cret":                        "not a PostgreSQL URL",
	} {
		got := fmt.Sprint(postgres.Config{URL: url}.Validate())
		if !strings.Contains(got, want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}

func TestIntegrationConnect(t *testing.T) {
	server, db := pgtest.Server(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, err := os.Stat(server.DataDir())
	must(err)
	write := func(name string, data []byte) string {
		path := filepath.Join(server.DataDir(), name)
		must(errors.Join(os.WriteFile(path, data, 0o600), os.Chown(path, int(dir.Sys().(*syscall.Stat_t).Uid), -1)))
		return path
	}
	web := httptest.NewTLSServer(nil) // Start a test server only to borrow its certificate for 127.0.0.1.
	web.Close()
	key, err := x509.MarshalPKCS8PrivateKey(web.TLS.Certificates[0].PrivateKey)
	must(err)
	write("server.key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	ca := write("server.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}))
	write("postgresql.auto.conf", []byte("ssl = on\nsynchronous_commit = off\n"))
	must(server.Restart(t.Context()))
	must(server.Exec(t.Context(), "postgres", "CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0"))
	password, err := os.ReadFile(db.PasswordFile)
	must(err)
	notepad := write("notepad", []byte("\ufeff"+strings.TrimSpace(string(password))+"\r\n"))

	for _, c := range []struct{ params, passwordFile, want string }{
		{"&sslmode=verify-full&sslrootcert=" + ca, notepad, "commit=on"},
		{"&synchronous_commit=remote_apply", notepad, "commit=remote_apply"},
		{"&synchronous_commit=local", notepad, "commit=on"},
		{"&sslmode=verify-full", notepad, "certificate"},
		{"", "", "authentication failed"},
		{"&dbname=latin", notepad, "encoding LATIN1"},
		{"&default_transaction_read_only=on", notepad, "read only"},
	} {
		pool := postgres.Open(postgres.Config{URL: db.URL + c.params, PasswordFile: c.passwordFile}, 1, time.Minute)
		var got string
		if err := pool.QueryRow("SELECT 'commit=' || current_setting('synchronous_commit')").Scan(&got); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.params, got, c.want)
		}
		must(pool.Close())
	}
}
