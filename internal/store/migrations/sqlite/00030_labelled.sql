-- +goose Up
-- 1: an operator decided on this very image, so it is training data and is evicted last.
ALTER TABLE results ADD COLUMN labelled INTEGER NOT NULL DEFAULT 0;
UPDATE results SET labelled = 1 WHERE n IN (SELECT result FROM dispositions WHERE bulk = '') AND reviewed = 1 AND simulated = 0;

-- The expression is evictionRank in images_retain.go.
DROP INDEX results_kept;
CREATE INDEX results_kept ON results ((CASE WHEN labelled = 1 THEN 3 ELSE shed_rank END), n) WHERE image_state = 'kept';

-- +goose Down
SELECT 'this schema has no way back: restore the database from a backup';
