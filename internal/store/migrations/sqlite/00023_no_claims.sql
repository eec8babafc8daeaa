-- +goose Up
-- Nodes of a cluster share one PostgreSQL now. The file of a former member lacks what the other nodes recorded, so the
-- next start holds its parts as after a restore (formerMember in restore_detect.go).
UPDATE database_file SET file_id = 'cluster'
WHERE EXISTS (SELECT 1 FROM stores) OR EXISTS (SELECT 1 FROM claims) OR EXISTS (SELECT 1 FROM unfinished_serials)
    OR EXISTS (SELECT 1 FROM results WHERE keeper <> '' OR tried > 0);

-- Frames that another node listed are listed here again. They count in no part, as before.
UPDATE results SET duplicate = 1 WHERE keeper <> '' AND part <> 0;
DELETE FROM tallies WHERE simulated = 2;
INSERT INTO tallies (image_node, simulated, verdict, image_state, results, bytes)
SELECT image_node, simulated, effective_verdict, image_state, count(*), sum(image_size) FROM results WHERE keeper <> ''
GROUP BY 1, 2, 3, 4
ON CONFLICT DO UPDATE SET results = results + excluded.results, bytes = bytes + excluded.bytes;

DROP TABLE claims;
DROP TABLE handovers;
DROP TABLE entrusted;
DROP TABLE stores;
DROP TABLE unfinished_serials;
ALTER TABLE results DROP COLUMN keeper;
ALTER TABLE results DROP COLUMN tried;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
