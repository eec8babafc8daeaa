-- +goose Up
-- A gap of several frames is one row here, and no longer one result for each frame. Earlier rows have their results.
ALTER TABLE gaps ADD COLUMN first_id TEXT COLLATE "C" NOT NULL DEFAULT ''; -- result ids of its first and last frame
ALTER TABLE gaps ADD COLUMN last_id TEXT COLLATE "C" NOT NULL DEFAULT '';
ALTER TABLE gaps ADD COLUMN entry TEXT COLLATE "C" NOT NULL DEFAULT '';    -- inspection.Entry as JSON
CREATE INDEX gaps_ids ON gaps (last_id, first_id);

-- +goose Down
SELECT 'this schema has no way back: restore the database from a backup';
