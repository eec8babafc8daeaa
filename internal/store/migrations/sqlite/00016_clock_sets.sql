-- +goose Up
-- When the wall clock was set, and by how many microseconds: times of what was recorded up to revision n may be wrong by as much.
CREATE TABLE clock_sets (
    n     INTEGER PRIMARY KEY,
    moved INTEGER NOT NULL
);

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
