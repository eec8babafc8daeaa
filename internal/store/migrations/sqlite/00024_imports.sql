-- +goose Up
-- Data directories that were imported, or that an imported one knew as nodes of its cluster.
CREATE TABLE imports (
    id   TEXT PRIMARY KEY,
    name TEXT    NOT NULL,
    done INTEGER NOT NULL
);

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
