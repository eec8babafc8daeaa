-- +goose Up
-- Which node notifies a consumer; see consumerlease.go. It stays empty here: both engines have the same tables.
CREATE TABLE consumer_leases (
    name       TEXT PRIMARY KEY,
    holder     TEXT NOT NULL,
    settings   TEXT NOT NULL,
    backend    TEXT NOT NULL,
    renewals   BIGINT NOT NULL,
    expires_at BIGINT NOT NULL
);

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
