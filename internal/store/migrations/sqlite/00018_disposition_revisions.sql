-- +goose Up
-- The revision of the result, or of its part, that the author saw; 0: none was stated.
ALTER TABLE dispositions ADD COLUMN revision BIGINT NOT NULL DEFAULT 0;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
