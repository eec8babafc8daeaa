-- +goose Up
-- The tables and columns of ../sqlite, where they are explained. TestSchemasMatch compares the two. Differences:
--   * INTEGER is BIGINT, flags too. Text sorts by bytes, as in SQLite.
--   * An index that is read in order ends in n, which SQLite adds by itself.
--   * Tables that grow with results are partitioned by ranges of n (or result), which rises with time. So each of
--     their unique indexes contains that column, and no foreign key points to them. The keys that catch repeats are in
--     frame_keys, which stays unpartitioned.

CREATE TABLE results (
    n                 BIGINT PRIMARY KEY,
    id                TEXT COLLATE "C" NOT NULL,
    line              TEXT COLLATE "C" NOT NULL,
    station           TEXT COLLATE "C" NOT NULL,
    camera            TEXT COLLATE "C" NOT NULL,
    session           TEXT COLLATE "C" NOT NULL,
    seq               BIGINT NOT NULL,
    stub              BIGINT NOT NULL DEFAULT 0,
    attempt           BIGINT NOT NULL DEFAULT 0,
    view              TEXT COLLATE "C" NOT NULL DEFAULT '',
    reference         TEXT COLLATE "C" NOT NULL DEFAULT '',
    serial            TEXT COLLATE "C" NOT NULL DEFAULT '',
    run_id            TEXT COLLATE "C" NOT NULL DEFAULT '',
    lot               TEXT COLLATE "C" NOT NULL DEFAULT '',
    work_order        TEXT COLLATE "C" NOT NULL DEFAULT '',
    product           TEXT COLLATE "C" NOT NULL DEFAULT '',
    recipe            TEXT COLLATE "C" NOT NULL DEFAULT '',
    captured_at       BIGINT,
    encoder           BIGINT,
    budget_ns         BIGINT NOT NULL DEFAULT 0,
    simulated         BIGINT NOT NULL DEFAULT 0 CHECK (simulated IN (0, 1)),
    image_format      TEXT COLLATE "C" NOT NULL DEFAULT 'unknown',
    pixel_format      BIGINT NOT NULL DEFAULT 0,
    width             BIGINT NOT NULL DEFAULT 0,
    height            BIGINT NOT NULL DEFAULT 0,
    stride            BIGINT NOT NULL DEFAULT 0,
    image_size        BIGINT NOT NULL DEFAULT 0,
    image_sha256      TEXT COLLATE "C" NOT NULL DEFAULT '',
    image_ref         TEXT COLLATE "C" NOT NULL DEFAULT '',
    image_state       TEXT COLLATE "C" NOT NULL DEFAULT 'none' CHECK (
        image_state IN ('pending', 'shed', 'kept', 'none', 'lost')),
    effective_verdict TEXT COLLATE "C" NOT NULL CHECK (
        effective_verdict IN ('PASS', 'FAIL', 'REVIEW', 'UNDETERMINED')),
    effective_source  TEXT COLLATE "C" NOT NULL,
    effective_reason  TEXT COLLATE "C" NOT NULL DEFAULT '',
    reviewed          BIGINT NOT NULL DEFAULT 0 CHECK (reviewed IN (0, 1)),
    received          BIGINT NOT NULL,
    recorded          BIGINT NOT NULL,
    revision          BIGINT NOT NULL,
    shed_rank         BIGINT GENERATED ALWAYS AS (
        CASE WHEN simulated = 1 OR effective_verdict = 'PASS' THEN 0 WHEN reviewed = 1 THEN 1 ELSE 2 END) STORED,
    image_xxh128      TEXT COLLATE "C" NOT NULL DEFAULT '',
    open              BIGINT NOT NULL CHECK (open IN (0, 1)),
    part              BIGINT NOT NULL DEFAULT 0,
    image_node        TEXT COLLATE "C" NOT NULL DEFAULT '',
    duplicate         BIGINT NOT NULL DEFAULT 0,
    CHECK (revision >= n),
    CHECK (image_state <> 'kept' OR (image_ref <> '' AND image_sha256 <> ''))
) PARTITION BY RANGE (n);
CREATE INDEX results_id ON results (id);
CREATE INDEX results_changed ON results (revision) WHERE revision <> n;
CREATE INDEX results_verdict ON results (simulated, effective_verdict, received, n);
CREATE INDEX results_camera ON results (line, station, camera, received, n);
CREATE INDEX results_recipe ON results (recipe, product, received, n);
CREATE INDEX results_session ON results (session, received, n);
CREATE INDEX results_serial ON results (serial, received, n) WHERE serial <> '';
CREATE INDEX results_run ON results (run_id, received, n) WHERE run_id <> '';
CREATE INDEX results_lot ON results (lot, received, n) WHERE lot <> '';
CREATE INDEX results_work_order ON results (work_order, received, n) WHERE work_order <> '';
CREATE INDEX results_open ON results (simulated, received, n) WHERE open = 1;
CREATE INDEX results_pending ON results (image_node, n) WHERE image_state = 'pending';
CREATE INDEX results_kept ON results (image_node, shed_rank, n) WHERE image_state = 'kept';

CREATE TABLE judgements (
    n               BIGINT PRIMARY KEY,
    result          BIGINT NOT NULL,
    role            TEXT COLLATE "C" NOT NULL,
    verdict         TEXT COLLATE "C" NOT NULL CHECK (verdict IN ('PASS', 'FAIL', 'REVIEW', 'UNDETERMINED')),
    source          TEXT COLLATE "C" NOT NULL,
    reason          TEXT COLLATE "C" NOT NULL,
    detail          TEXT COLLATE "C" NOT NULL,
    defects         TEXT COLLATE "C",
    facts           TEXT COLLATE "C",
    timings         TEXT COLLATE "C",
    model_name      TEXT COLLATE "C" NOT NULL,
    model_version   TEXT COLLATE "C" NOT NULL,
    model_digest    TEXT COLLATE "C" NOT NULL,
    recipe_name     TEXT COLLATE "C" NOT NULL,
    recipe_revision BIGINT NOT NULL,
    recipe_digest   TEXT COLLATE "C" NOT NULL,
    node            TEXT COLLATE "C" NOT NULL,
    at              BIGINT,
    heatmap         TEXT COLLATE "C",
    heatmap_png     BYTEA,
    CHECK (n >> 20 = result),
    CHECK (verdict <> 'PASS' OR (source = 'model' AND model_digest <> ''))
) PARTITION BY RANGE (n);

CREATE TABLE called_defects (
    class    TEXT COLLATE "C" NOT NULL,
    received BIGINT NOT NULL,
    result   BIGINT NOT NULL,
    PRIMARY KEY (class, received, result)
) PARTITION BY RANGE (result);

CREATE TABLE announced (
    n       BIGINT GENERATED BY DEFAULT AS IDENTITY,
    result  BIGINT NOT NULL,
    verdict TEXT COLLATE "C" NOT NULL CHECK (verdict IN ('PASS', 'FAIL', 'REVIEW', 'UNDETERMINED')),
    source  TEXT COLLATE "C" NOT NULL,
    reason  TEXT COLLATE "C" NOT NULL,
    at      BIGINT NOT NULL,
    PRIMARY KEY (result, verdict, source, reason, at)
) PARTITION BY RANGE (result);

CREATE TABLE dispositions (
    n         BIGINT GENERATED BY DEFAULT AS IDENTITY,
    result    BIGINT NOT NULL,
    id        TEXT COLLATE "C" NOT NULL,
    kind      TEXT COLLATE "C" NOT NULL CHECK (
        kind IN ('real', 'false_call', 'escape', 'withdrawn', 'inconclusive', 'judged_good', 'judged_bad')),
    judgement BIGINT NOT NULL,
    defect_id BIGINT NOT NULL,
    withdraws TEXT COLLATE "C" NOT NULL,
    class     TEXT COLLATE "C" NOT NULL,
    code      TEXT COLLATE "C" NOT NULL,
    box       TEXT COLLATE "C" NOT NULL,
    blind     BIGINT NOT NULL CHECK (blind IN (0, 1)),
    operator  TEXT COLLATE "C" NOT NULL,
    comment   TEXT COLLATE "C" NOT NULL,
    at        BIGINT NOT NULL,
    revision  BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (result, id)
) PARTITION BY RANGE (result);
CREATE INDEX dispositions_result ON dispositions (result, n);

CREATE TABLE gaps (
    line      TEXT COLLATE "C" NOT NULL,
    station   TEXT COLLATE "C" NOT NULL,
    camera    TEXT COLLATE "C" NOT NULL,
    session   TEXT COLLATE "C" NOT NULL,
    first     BIGINT NOT NULL,
    last      BIGINT NOT NULL,
    reason    TEXT COLLATE "C" NOT NULL,
    simulated BIGINT NOT NULL,
    at        BIGINT,
    recorded  BIGINT NOT NULL,
    PRIMARY KEY (line, station, camera, session, first, last)
);

CREATE TABLE recipe_revisions (
    name        TEXT COLLATE "C" NOT NULL,
    revision    BIGINT NOT NULL,
    digest      TEXT COLLATE "C" NOT NULL,
    yaml        BYTEA NOT NULL,
    imported_at BIGINT NOT NULL,
    PRIMARY KEY (name, revision)
);

CREATE TABLE template_pictures (
    digest TEXT COLLATE "C" PRIMARY KEY,
    data   BYTEA NOT NULL
);

CREATE TABLE recipe_templates (
    name     TEXT COLLATE "C" NOT NULL,
    revision BIGINT NOT NULL,
    key      TEXT COLLATE "C" NOT NULL,
    path     TEXT COLLATE "C" NOT NULL,
    format   TEXT COLLATE "C" NOT NULL,
    digest   TEXT COLLATE "C" NOT NULL REFERENCES template_pictures (digest),
    PRIMARY KEY (name, revision, key),
    FOREIGN KEY (name, revision) REFERENCES recipe_revisions (name, revision)
);

CREATE TABLE tallies (
    image_node  TEXT COLLATE "C" NOT NULL,
    simulated   BIGINT NOT NULL,
    verdict     TEXT COLLATE "C" NOT NULL,
    image_state TEXT COLLATE "C" NOT NULL,
    results     BIGINT NOT NULL,
    bytes       BIGINT NOT NULL,
    PRIMARY KEY (image_node, simulated, verdict, image_state)
);

CREATE TABLE changes (
    one      BIGINT PRIMARY KEY CHECK (one = 1),
    revision BIGINT NOT NULL,
    instant  BIGINT NOT NULL DEFAULT 0,
    wall     BIGINT NOT NULL DEFAULT 0
);
INSERT INTO changes (one, revision) VALUES (1, 0);

CREATE TABLE acts (
    kind  TEXT COLLATE "C" NOT NULL,
    name  TEXT COLLATE "C" NOT NULL,
    count BIGINT NOT NULL,
    by    TEXT COLLATE "C" NOT NULL,
    at    BIGINT NOT NULL,
    body  BYTEA NOT NULL,
    PRIMARY KEY (kind, name)
);

CREATE TABLE parts (
    n               BIGINT PRIMARY KEY,
    line            TEXT COLLATE "C" NOT NULL,
    station         TEXT COLLATE "C" NOT NULL,
    serial          TEXT COLLATE "C" NOT NULL,
    run_id          TEXT COLLATE "C" NOT NULL,
    run             BIGINT NOT NULL,
    lot             TEXT COLLATE "C" NOT NULL,
    work_order      TEXT COLLATE "C" NOT NULL,
    product         TEXT COLLATE "C" NOT NULL,
    recipe          TEXT COLLATE "C" NOT NULL,
    recipe_revision BIGINT NOT NULL,
    other_recipe    TEXT COLLATE "C" NOT NULL,
    verdict         TEXT COLLATE "C" NOT NULL CHECK (verdict IN ('PASS', 'FAIL', 'REVIEW', 'UNDETERMINED')),
    complete        BIGINT NOT NULL CHECK (complete IN (0, 1)),
    closed          BIGINT NOT NULL CHECK (closed IN (0, 1)),
    replaced        BIGINT NOT NULL CHECK (replaced IN (0, 1)),
    asked           TEXT COLLATE "C",
    views           TEXT COLLATE "C" NOT NULL,
    began           BIGINT NOT NULL,
    first           BIGINT NOT NULL,
    last            BIGINT NOT NULL,
    until           BIGINT NOT NULL,
    revision        BIGINT NOT NULL,
    event           BIGINT NOT NULL,
    run_order       TEXT COLLATE "C",
    deadline        BIGINT NOT NULL DEFAULT 0,
    superseded_by   BIGINT NOT NULL DEFAULT 0,
    serial_in_doubt BIGINT NOT NULL DEFAULT 0,
    CHECK (verdict <> 'PASS' OR complete = 1)
) PARTITION BY RANGE (n);
CREATE INDEX parts_serial ON parts (serial, line, station, began, n) WHERE serial <> '';
CREATE INDEX parts_run ON parts (run_id, serial, line, station, n) WHERE run_id <> '';
CREATE INDEX parts_verdict ON parts (verdict, began, n);
CREATE INDEX parts_recipe ON parts (recipe, product, began, n) WHERE run > 0;
CREATE INDEX parts_station ON parts (line, station, began, n) WHERE run > 0;
CREATE INDEX parts_lot ON parts (lot, began, n) WHERE lot <> '';
CREATE INDEX parts_work_order ON parts (work_order, began, n) WHERE work_order <> '';
CREATE INDEX parts_current ON parts (serial, line, station, superseded_by, n) WHERE serial <> '';
CREATE INDEX parts_in_doubt ON parts (deadline) WHERE serial_in_doubt = 1;
CREATE INDEX parts_waiting ON parts (deadline, n) WHERE complete = 0 AND closed = 0;
CREATE INDEX parts_changed ON parts (revision) WHERE revision <> n;
CREATE INDEX parts_told ON parts (event) WHERE event > n;

CREATE TABLE consumers (
    name          TEXT COLLATE "C" PRIMARY KEY,
    cursor        BIGINT NOT NULL,
    failing_since BIGINT,
    last_error    TEXT COLLATE "C" NOT NULL
);

CREATE TABLE consumer_leases (
    name       TEXT COLLATE "C" PRIMARY KEY,
    holder     TEXT COLLATE "C" NOT NULL,
    settings   TEXT COLLATE "C" NOT NULL,
    backend    TEXT COLLATE "C" NOT NULL,
    renewals   BIGINT NOT NULL,
    expires_at BIGINT NOT NULL
);

CREATE TABLE histories (
    first_revision BIGINT PRIMARY KEY,
    id             TEXT COLLATE "C" NOT NULL
);
INSERT INTO histories (first_revision, id) VALUES (1, '');

CREATE TABLE restores (
    instant  BIGINT NOT NULL DEFAULT 0,
    revision BIGINT PRIMARY KEY,
    at       BIGINT NOT NULL,
    evidence TEXT COLLATE "C" NOT NULL
);

CREATE TABLE releases (
    restore_revision BIGINT NOT NULL REFERENCES restores (revision),
    serial           TEXT COLLATE "C" NOT NULL,
    author           TEXT COLLATE "C" NOT NULL,
    reason           TEXT COLLATE "C" NOT NULL,
    at               BIGINT NOT NULL,
    PRIMARY KEY (restore_revision, serial)
);

CREATE TABLE database_file (
    one     BIGINT PRIMARY KEY CHECK (one = 1),
    file_id TEXT COLLATE "C" NOT NULL,
    starts  BIGINT  NOT NULL
);
INSERT INTO database_file (one, file_id, starts) VALUES (1, left(md5(random()::text), 12), 0); -- see DatabaseID

CREATE TABLE age_checkpoints (
    node     TEXT COLLATE "C" NOT NULL,
    elapsed  BIGINT NOT NULL,
    wall     BIGINT NOT NULL,
    revision BIGINT NOT NULL,
    PRIMARY KEY (node, elapsed)
);

CREATE TABLE bucket_images (
    id       TEXT COLLATE "C" PRIMARY KEY,
    result   BIGINT NOT NULL,
    received BIGINT NOT NULL,
    object   TEXT COLLATE "C" NOT NULL,
    uploaded BIGINT NOT NULL DEFAULT 0
);
CREATE INDEX bucket_images_result ON bucket_images (result);
CREATE INDEX bucket_images_queued ON bucket_images (result) WHERE uploaded = 0;

CREATE TABLE imports (
    id   TEXT COLLATE "C" PRIMARY KEY,
    name TEXT COLLATE "C" NOT NULL,
    done BIGINT NOT NULL
);

CREATE TABLE bucket_cursor (
    one      BIGINT PRIMARY KEY CHECK (one = 1),
    revision BIGINT NOT NULL
);
INSERT INTO bucket_cursor (one, revision) VALUES (1, 0);

CREATE TABLE set_aside (
    consumer TEXT COLLATE "C" NOT NULL,
    part     TEXT COLLATE "C" NOT NULL,
    revision BIGINT NOT NULL,
    error    TEXT COLLATE "C" NOT NULL,
    at       BIGINT NOT NULL,
    PRIMARY KEY (consumer, part, revision)
);

CREATE TABLE run_serials (
    run_id  TEXT COLLATE "C" NOT NULL,
    line    TEXT COLLATE "C" NOT NULL,
    station TEXT COLLATE "C" NOT NULL,
    serial  TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (run_id, line, station)
);

CREATE TABLE job_orders (
    line       TEXT COLLATE "C" NOT NULL,
    station    TEXT COLLATE "C" NOT NULL,
    count      BIGINT NOT NULL,
    at         BIGINT NOT NULL,
    by         TEXT COLLATE "C" NOT NULL,
    peer       TEXT COLLATE "C" NOT NULL,
    lot        TEXT COLLATE "C" NOT NULL,
    work_order TEXT COLLATE "C" NOT NULL,
    product    TEXT COLLATE "C" NOT NULL,
    recipe     TEXT COLLATE "C" NOT NULL,
    expected   BIGINT NOT NULL,
    since      BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (line, station, count, at, by, peer)
);

CREATE TABLE clock_sets (
    n     BIGINT PRIMARY KEY,
    moved BIGINT NOT NULL
);

CREATE TABLE epochs (
    start  BIGINT PRIMARY KEY,
    gap_ns BIGINT NOT NULL
);

CREATE TABLE camera_clocks (
    line      TEXT COLLATE "C" NOT NULL,
    station   TEXT COLLATE "C" NOT NULL,
    camera    TEXT COLLATE "C" NOT NULL,
    offset_ns BIGINT NOT NULL,
    PRIMARY KEY (line, station, camera)
);

-- The tables of ADR 0028. Their times are on the timeline (inspection.Instant).
CREATE TABLE server (
    one          BIGINT PRIMARY KEY CHECK (one = 1),
    protocol     BIGINT NOT NULL, -- a migration raises it where nodes of the last version must not go on
    incarnation  TEXT COLLATE "C" NOT NULL DEFAULT '',
    generation   TEXT COLLATE "C" NOT NULL DEFAULT '',
    since        BIGINT NOT NULL DEFAULT 0,
    recalled     BIGINT NOT NULL DEFAULT 0,
    orders       BIGINT NOT NULL DEFAULT 0,
    clock_offset BIGINT NOT NULL DEFAULT 0
);
INSERT INTO server (one, protocol) VALUES (1, 1);

CREATE TABLE journals (
    id         TEXT COLLATE "C" PRIMARY KEY,
    node       TEXT COLLATE "C" NOT NULL,
    starts     BIGINT NOT NULL DEFAULT 0,
    process    TEXT COLLATE "C" NOT NULL DEFAULT '',
    position   BIGINT NOT NULL DEFAULT 0, -- moves in the transaction of the entries
    generation TEXT COLLATE "C" NOT NULL DEFAULT '', -- of the lease
    renewed    BIGINT NOT NULL DEFAULT 0,
    expires    BIGINT NOT NULL DEFAULT 0,
    recalled   BIGINT NOT NULL DEFAULT 0, -- commits were found lost then, and the node has not been back since
    forgotten  TEXT COLLATE "C" NOT NULL DEFAULT '' -- by whom and when
) WITH (fillfactor = 20);

CREATE TABLE registrations (
    journal TEXT COLLATE "C" NOT NULL,
    conn    BIGINT NOT NULL,
    line    TEXT COLLATE "C" NOT NULL,
    station TEXT COLLATE "C" NOT NULL,
    camera  TEXT COLLATE "C" NOT NULL,
    session TEXT COLLATE "C" NOT NULL,
    host    TEXT COLLATE "C" NOT NULL,
    views   TEXT COLLATE "C" NOT NULL,
    since   BIGINT NOT NULL,
    moved   BIGINT NOT NULL DEFAULT 0, -- the in-doubt mark
    PRIMARY KEY (journal, conn)
);
CREATE INDEX registrations_station ON registrations (line, station, camera);

CREATE TABLE receipts (token TEXT COLLATE "C" PRIMARY KEY);

CREATE TABLE holds (
    serial TEXT COLLATE "C" NOT NULL,
    since  BIGINT NOT NULL,
    reason TEXT COLLATE "C" NOT NULL,
    entry  TEXT COLLATE "C" NOT NULL -- JSON of an entry that was refused, or empty
);
CREATE INDEX holds_serial ON holds (serial, since);
CREATE INDEX job_orders_since ON job_orders (line, station, since);

-- One result per frame. A trigger fills the table, so no statement can bypass it. Runs have no such key: ids begin anew.
CREATE TABLE frame_keys (
    id TEXT COLLATE "C" PRIMARY KEY,
    n  BIGINT NOT NULL
);

-- +goose StatementBegin
CREATE FUNCTION add_frame_keys() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO frame_keys SELECT id, n FROM added;
    RETURN NULL;
END $$;

CREATE FUNCTION refuse_update() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'judgements are append-only';
END $$;
-- +goose StatementEnd

CREATE TRIGGER results_keys AFTER INSERT ON results REFERENCING NEW TABLE AS added EXECUTE FUNCTION add_frame_keys();
CREATE TRIGGER judgements_no_update BEFORE UPDATE ON judgements FOR EACH ROW EXECUTE FUNCTION refuse_update();

-- +goose Down
SELECT 'this schema has no way back: restore the database from a backup';
