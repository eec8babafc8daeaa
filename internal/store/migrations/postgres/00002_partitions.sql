-- +goose Up
-- See ADR 0035. A partition is one table TABLE_ID for each partitioned table, for the row numbers [first, next).
CREATE TABLE partitions (
    id             BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    first          BIGINT NOT NULL, -- 0: it holds the rows that were carried over from dropped partitions
    next           BIGINT NOT NULL,
    closed         BIGINT,          -- wall clock when the next one began
    closed_instant BIGINT,          -- the same on the timeline
    cleaned        BIGINT           -- NULL: attached. Else nothing refers to its results up to this one any more.
);

CREATE INDEX called_defects_result ON called_defects (result);

-- Files of deleted results, which their node has still to remove.
CREATE TABLE expired_images (
    node TEXT COLLATE "C" NOT NULL,
    ref  TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (node, ref)
);

-- +goose StatementBegin
-- The key of a table is a result's number, shifted left. results comes first: readers lock it first too.
CREATE FUNCTION partitioned_tables() RETURNS TABLE (name TEXT, key TEXT, shift INT) LANGUAGE sql AS $$
    VALUES ('results', 'n', 0), ('parts', 'n', 0), ('judgements', 'n', 20),
           ('called_defects', 'result', 0), ('announced', 'result', 0), ('dispositions', 'result', 0)
$$;

-- Closes the newest partition and begins one at a revision. It has room for twice what the last one used.
-- Unlike CREATE TABLE ... PARTITION OF, attaching does not wait for readers or for pg_dump.
CREATE FUNCTION add_partition(start BIGINT, wall BIGINT, instant BIGINT) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    used BIGINT;
    p    partitions;
    t    RECORD;
BEGIN
    UPDATE partitions SET closed = wall, closed_instant = instant WHERE closed IS NULL
        RETURNING (SELECT max(n) FROM results) - first INTO used;
    INSERT INTO partitions (first, next) VALUES (start, start + least(greatest(2 * used, 10000000), 250000000))
        RETURNING * INTO p;
    FOR t IN SELECT * FROM partitioned_tables() LOOP
        EXECUTE format('CREATE TABLE %1$s_%2$s (LIKE %1$s INCLUDING CONSTRAINTS INCLUDING GENERATED);
            ALTER TABLE %1$s ATTACH PARTITION %1$s_%2$s FOR VALUES FROM (%3$s) TO (%4$s)',
            t.name, p.id, p.first << t.shift, p.next << t.shift);
    END LOOP;
END $$;

-- The results below a bound that must stay because of the changes with revisions in [lo, hi): the changed results, all
-- frames of the changed parts, and all frames of the runs that still count for the serials of those parts.
CREATE FUNCTION held_results(bound BIGINT, lo BIGINT, hi BIGINT) RETURNS SETOF BIGINT LANGUAGE sql STABLE AS $$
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

-- Replaces all partitions below a bound by one that has only the held results. The caller has the write lock.
CREATE FUNCTION detach_partitions(bound BIGINT, held BIGINT[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    rest    BIGINT;
    old     BIGINT;
    t       RECORD;
    columns TEXT;
    rows    TEXT;
BEGIN
    INSERT INTO partitions (first, next, closed, closed_instant)
        SELECT 0, next, closed, closed_instant FROM partitions
        WHERE next = bound AND first > 0 AND NOT EXISTS (SELECT FROM partitions WHERE cleaned IS NOT NULL)
        RETURNING id INTO rest;
    IF rest IS NULL THEN
        RETURN; -- another node was first
    END IF;
    FOR t IN SELECT * FROM partitioned_tables() LOOP
        SELECT string_agg(quote_ident(attname), ', ') INTO columns FROM pg_attribute
            WHERE attrelid = t.name::regclass AND attnum > 0 AND NOT attisdropped AND attgenerated = '';
        rows := format('SELECT * FROM %1$s WHERE %2$s >= (h << %3$s) AND %2$s < ((h + 1) << %3$s)', t.name, t.key, t.shift);
        EXECUTE format('CREATE TABLE %1$s_%2$s (LIKE %1$s INCLUDING CONSTRAINTS INCLUDING GENERATED INCLUDING INDEXES)', t.name, rest);
        EXECUTE format('INSERT INTO %1$s_%2$s (%3$s) SELECT %3$s FROM unnest($1) h, LATERAL (%4$s OFFSET 0) x',
            t.name, rest, columns, rows) USING held;
    END LOOP;
    FOR t IN SELECT * FROM partitioned_tables() LOOP
        FOR old IN SELECT id FROM partitions WHERE next <= bound AND id <> rest LOOP
            EXECUTE format('ALTER TABLE %1$s DETACH PARTITION %1$s_%2$s', t.name, old);
        END LOOP;
        EXECUTE format('ALTER TABLE %1$s ATTACH PARTITION %1$s_%2$s FOR VALUES FROM (0) TO (%3$s)', t.name, rest, bound << t.shift);
    END LOOP;
    UPDATE partitions SET cleaned = 0 WHERE next <= bound AND id <> rest;
END $$;

-- Removes what refers to the next results of a detached partition. The caller has the write lock.
CREATE FUNCTION clean_partition() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    p    partitions;
    done BIGINT;
BEGIN
    SELECT * INTO p FROM partitions WHERE cleaned < next ORDER BY id LIMIT 1;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    EXECUTE format($q$
        WITH batch AS MATERIALIZED (SELECT * FROM results_%s WHERE n > $1 ORDER BY n LIMIT 100),
        gone AS MATERIALIZED (SELECT * FROM batch b WHERE (SELECT n FROM results WHERE n = b.n) IS NULL),
        keys AS (DELETE FROM frame_keys WHERE id = ANY (ARRAY(SELECT id FROM gone))),
        aside AS (DELETE FROM set_aside WHERE part = ANY (ARRAY(SELECT id FROM gone))),
        objects AS (UPDATE bucket_images SET result = 0, received = 0 WHERE id = ANY (ARRAY(SELECT id FROM gone))),
        files AS (INSERT INTO expired_images SELECT image_node, image_ref FROM gone
            WHERE image_state IN ('pending', 'kept') AND image_node <> '(bucket)' ON CONFLICT DO NOTHING),
        runs AS (DELETE FROM run_serials s WHERE run_id = ANY (ARRAY(SELECT run_id FROM gone))
            AND (run_id, line, station, serial) IN (SELECT run_id, line, station, serial FROM gone)
            AND (SELECT n FROM parts WHERE run_id = s.run_id AND run_id <> '' AND serial = s.serial LIMIT 1) IS NULL),
        ranges AS (DELETE FROM gaps WHERE (line, station, camera, session, last) IN
            (SELECT line, station, camera, session, seq FROM gone WHERE stub = 1)),
        sums AS (INSERT INTO tallies (image_node, simulated, verdict, image_state, results, bytes)
            SELECT image_node, simulated, effective_verdict, image_state, -count(*), -sum(image_size) FROM gone GROUP BY 1, 2, 3, 4
            ON CONFLICT (image_node, simulated, verdict, image_state)
            DO UPDATE SET results = tallies.results + excluded.results, bytes = tallies.bytes + excluded.bytes)
        SELECT max(n) FROM batch$q$, p.id) INTO done USING p.cleaned;
    UPDATE partitions SET cleaned = coalesce(done, next) WHERE id = p.id;
END $$;

-- Drops the partitions that are cleaned. Freeing their files takes time, and needs no write lock.
CREATE FUNCTION drop_partitions() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    old BIGINT;
BEGIN
    FOR old IN DELETE FROM partitions WHERE cleaned = next RETURNING id LOOP
        EXECUTE (SELECT 'DROP TABLE ' || string_agg(name || '_' || old, ', ') FROM partitioned_tables());
    END LOOP;
END $$;
-- +goose StatementEnd

SELECT add_partition(1, 0, 0);

-- +goose Down
SELECT 'this schema has no way back: restore the database from a backup';
