-- +goose Up
-- See ADR 0055.
-- JSON of inspection.Rework; NULL for a part that was always good.
ALTER TABLE parts ADD COLUMN rework TEXT;
-- inspection.Part.Stands
ALTER TABLE parts ADD COLUMN standing INTEGER NOT NULL DEFAULT 0;
-- inspection.Part.Carrier
ALTER TABLE parts ADD COLUMN carrier INTEGER NOT NULL DEFAULT 0;
CREATE INDEX parts_standing ON parts (serial, line, station) WHERE standing = 1 AND serial <> '';

ALTER TABLE stats_parts ADD COLUMN retested INTEGER NOT NULL DEFAULT 0;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
