-- +goose Up
-- The last revision here when the node was found to have another store than before; 0: it always had this one.
ALTER TABLE stores ADD COLUMN lost INTEGER NOT NULL DEFAULT 0;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
