-- +goose Up
ALTER TABLE parts ADD COLUMN rework TEXT COLLATE "C";
ALTER TABLE parts ADD COLUMN standing BIGINT NOT NULL DEFAULT 0;
ALTER TABLE parts ADD COLUMN carrier BIGINT NOT NULL DEFAULT 0;
CREATE INDEX parts_standing ON parts (serial, line, station, n) WHERE standing = 1 AND serial <> '';

ALTER TABLE stats_parts ADD COLUMN retested BIGINT NOT NULL DEFAULT 0;

-- +goose StatementBegin
-- As before, and a run with a standing finding stays as long as its serial does.
CREATE OR REPLACE FUNCTION held_results(bound BIGINT, lo BIGINT, hi BIGINT) RETURNS SETOF BIGINT LANGUAGE sql STABLE AS $$
    WITH changed AS MATERIALIZED (
        SELECT n, part FROM results WHERE n >= lo AND n < hi
        UNION SELECT n, part FROM results WHERE revision <> n AND revision >= lo AND revision < hi
        UNION SELECT n, n FROM parts WHERE revision <> n AND revision >= lo AND revision < hi
    ), touched AS MATERIALIZED (
        SELECT p.* FROM (SELECT DISTINCT part FROM changed) c,
            LATERAL (SELECT n, serial, run_id, line, station, first, last FROM parts WHERE n = c.part OFFSET 0) p
    ), held AS MATERIALIZED (
        SELECT * FROM touched
        UNION SELECT p.* FROM touched t, LATERAL (SELECT n, serial, run_id, line, station, first, last FROM parts
            WHERE serial = t.serial AND serial <> '' AND line = t.line AND station = t.station AND superseded_by = 0 OFFSET 0) p
        UNION SELECT p.* FROM touched t, LATERAL (SELECT n, serial, run_id, line, station, first, last FROM parts
            WHERE serial = t.serial AND serial <> '' AND line = t.line AND station = t.station AND standing = 1
                AND carrier = 0 OFFSET 0) p
    )
    SELECT n FROM changed WHERE n < bound
    UNION SELECT n FROM held WHERE n < bound
    UNION SELECT r.n FROM held p, LATERAL (SELECT n FROM results
        WHERE serial = p.serial AND serial <> '' AND received BETWEEN p.first AND p.last AND part = p.n OFFSET 0) r
        WHERE r.n < bound
    UNION SELECT r.n FROM held p, LATERAL (SELECT n FROM results
        WHERE run_id = p.run_id AND run_id <> '' AND received BETWEEN p.first AND p.last AND part = p.n OFFSET 0) r
        WHERE p.serial = '' AND r.n < bound
$$;
-- +goose StatementEnd

-- +goose Down
SELECT 'this schema has no way back: restore the database from a backup';
