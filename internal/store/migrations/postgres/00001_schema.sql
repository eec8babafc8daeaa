-- +goose Up
-- The tables and columns of ../sqlite, where they are explained. TestIntegrationSchemasMatch compares the two.
-- Differences:
--   * INTEGER is BIGINT, flags too. Text sorts by bytes, as in SQLite.
--   * An index that is read in order ends in n, which SQLite adds by itself.
--   * Tables that grow with results are partitioned by ranges of n (or result), which rises with time. So each of
--     their unique indexes contains that column, and no foreign key points to them. The keys that catch repeats are in
--     frame_keys, which stays unpartitioned.
--   * A fillfactor leaves space in each page, so that an update of a counter does not touch the index.

-- == Results and their evidence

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
    sensor            TEXT COLLATE "C" NOT NULL DEFAULT '',
    calibration       BIGINT NOT NULL DEFAULT 0,
    local_time        BIGINT,
    budget_ns         BIGINT NOT NULL DEFAULT 0,
    simulated         BIGINT NOT NULL DEFAULT 0 CHECK (simulated IN (0, 1)),
    image_format      TEXT COLLATE "C" NOT NULL DEFAULT 'unknown',
    pixel_format      BIGINT NOT NULL DEFAULT 0,
    width             BIGINT NOT NULL DEFAULT 0,
    height            BIGINT NOT NULL DEFAULT 0,
    stride            BIGINT NOT NULL DEFAULT 0,
    image_size        BIGINT NOT NULL DEFAULT 0,
    image_saved       BIGINT NOT NULL DEFAULT 0,
    image_xxh128      TEXT COLLATE "C" NOT NULL DEFAULT '',
    image_sha256      TEXT COLLATE "C" NOT NULL DEFAULT '',
    image_ref         TEXT COLLATE "C" NOT NULL DEFAULT '',
    image_node        TEXT COLLATE "C" NOT NULL DEFAULT '',
    image_state       TEXT COLLATE "C" NOT NULL DEFAULT 'none' CHECK (
        image_state IN ('pending', 'shed', 'kept', 'none', 'lost')),
    effective_verdict TEXT COLLATE "C" NOT NULL CHECK (
        effective_verdict IN ('PASS', 'FAIL', 'REVIEW', 'UNDETERMINED')),
    effective_source  TEXT COLLATE "C" NOT NULL,
    effective_reason  TEXT COLLATE "C" NOT NULL DEFAULT '',
    received          BIGINT NOT NULL,
    recorded          BIGINT NOT NULL,
    revision          BIGINT NOT NULL,
    part              BIGINT NOT NULL DEFAULT 0,
    duplicate         BIGINT NOT NULL DEFAULT 0,
    master            BIGINT NOT NULL DEFAULT 0,
    open              BIGINT NOT NULL CHECK (open IN (0, 1)),
    superseded        BIGINT NOT NULL DEFAULT 0,
    held              BIGINT NOT NULL DEFAULT 0,
    reviewed          BIGINT NOT NULL DEFAULT 0 CHECK (reviewed IN (0, 1)),
    labelled          BIGINT NOT NULL DEFAULT 0,
    base_rank         BIGINT GENERATED ALWAYS AS (
        CASE WHEN simulated = 1 THEN 0 WHEN master = 1 THEN 2 WHEN effective_verdict = 'PASS' THEN open
            WHEN reviewed = 1 THEN 1 ELSE 2 END
    ) STORED,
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
CREATE INDEX results_held ON results (simulated, received, n) WHERE held = 1;
CREATE INDEX results_reviewed ON results (simulated, received, n) WHERE reviewed = 1;
CREATE INDEX results_pending ON results (image_node, n) WHERE image_state = 'pending';
CREATE INDEX results_kept ON results (image_node, (CASE WHEN labelled = 1 THEN 3 ELSE base_rank END), n)
    WHERE image_state = 'kept';

CREATE TABLE judgements (
    n               BIGINT PRIMARY KEY,
    result          BIGINT NOT NULL,
    role            TEXT COLLATE "C" NOT NULL,
    verdict         TEXT COLLATE "C" NOT NULL CHECK (verdict IN ('PASS', 'FAIL', 'REVIEW', 'UNDETERMINED')),
    source          TEXT COLLATE "C" NOT NULL,
    reason          TEXT COLLATE "C" NOT NULL,
    detail          TEXT COLLATE "C" NOT NULL,
    defects         TEXT COLLATE "C",
    regions         TEXT COLLATE "C",
    codes           TEXT COLLATE "C",
    facts           TEXT COLLATE "C",
    timings         TEXT COLLATE "C",
    model_name      TEXT COLLATE "C" NOT NULL,
    model_version   TEXT COLLATE "C" NOT NULL,
    model_digest    TEXT COLLATE "C" NOT NULL,
    recipe_name     TEXT COLLATE "C" NOT NULL,
    recipe_revision BIGINT NOT NULL,
    recipe_digest   TEXT COLLATE "C" NOT NULL,
    node            TEXT COLLATE "C" NOT NULL,
    device          TEXT COLLATE "C" NOT NULL,
    spot_check      BIGINT NOT NULL DEFAULT 0,
    spot_chance     BIGINT NOT NULL DEFAULT 0,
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
CREATE INDEX called_defects_result ON called_defects (result);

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
        kind IN ('real', 'false_call', 'escape', 'withdrawn', 'inconclusive', 'judged_good', 'judged_bad',
            'contained')),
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
    bulk      TEXT COLLATE "C" NOT NULL DEFAULT '',
    PRIMARY KEY (result, id)
) PARTITION BY RANGE (result);
CREATE INDEX dispositions_result ON dispositions (result, n);
CREATE INDEX dispositions_bulk ON dispositions (bulk) WHERE bulk <> '';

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
    first_id  TEXT COLLATE "C" NOT NULL DEFAULT '',
    last_id   TEXT COLLATE "C" NOT NULL DEFAULT '',
    entry     TEXT COLLATE "C" NOT NULL DEFAULT '',
    PRIMARY KEY (line, station, camera, session, first, last)
);
CREATE INDEX gaps_ids ON gaps (last_id, first_id);

CREATE TABLE review_claims (
    id       TEXT COLLATE "C" PRIMARY KEY,
    part     BIGINT NOT NULL,
    line     TEXT COLLATE "C" NOT NULL,
    operator TEXT COLLATE "C" NOT NULL,
    client   TEXT COLLATE "C" NOT NULL,
    expires  BIGINT NOT NULL
);

CREATE TABLE serial_segments (
    through BIGINT NOT NULL,
    line    TEXT COLLATE "C" NOT NULL,
    since   BIGINT NOT NULL,
    serials TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (through, line)
);

-- == Parts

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
    expected_views  TEXT COLLATE "C",
    views           TEXT COLLATE "C" NOT NULL,
    began           BIGINT NOT NULL,
    first           BIGINT NOT NULL,
    last            BIGINT NOT NULL,
    until           BIGINT NOT NULL,
    deadline        BIGINT NOT NULL DEFAULT 0,
    revision        BIGINT NOT NULL,
    event           BIGINT NOT NULL,
    run_order       TEXT COLLATE "C",
    superseded_by   BIGINT NOT NULL DEFAULT 0,
    serial_in_doubt BIGINT NOT NULL DEFAULT 0,
    overruled       BIGINT NOT NULL DEFAULT 0,
    rework          TEXT COLLATE "C",
    standing        BIGINT NOT NULL DEFAULT 0,
    carrier         BIGINT NOT NULL DEFAULT 0,
    master          BIGINT NOT NULL DEFAULT 0,
    CHECK (verdict <> 'PASS' OR complete = 1)
) PARTITION BY RANGE (n);
CREATE INDEX parts_changed ON parts (revision) WHERE revision <> n;
CREATE INDEX parts_event ON parts (event) WHERE event > n;
CREATE INDEX parts_verdict ON parts (verdict, began, n);
CREATE INDEX parts_serial ON parts (serial, line, station, began, n) WHERE serial <> '';
CREATE INDEX parts_current ON parts (serial, superseded_by, line, station, n) WHERE serial <> '';
CREATE INDEX parts_standing ON parts (serial, n) WHERE standing = 1 AND carrier = 0 AND serial <> '';
CREATE INDEX parts_run ON parts (run_id, serial, line, station, n) WHERE run_id <> '';
CREATE INDEX parts_lot ON parts (lot, began, n) WHERE lot <> '';
CREATE INDEX parts_work_order ON parts (work_order, began, n) WHERE work_order <> '';
CREATE INDEX parts_recipe ON parts (recipe, product, began, n) WHERE run > 0;
CREATE INDEX parts_station ON parts (line, station, began, n) WHERE run > 0;
CREATE INDEX parts_waiting ON parts (deadline, n) WHERE complete = 0 AND closed = 0;
CREATE INDEX parts_in_doubt ON parts (deadline) WHERE serial_in_doubt = 1;
CREATE INDEX parts_armed ON parts (line, station, deadline) WHERE run_id LIKE 'arm-%'; -- see restoreTerm

CREATE TABLE other_serials (
    serial TEXT COLLATE "C" NOT NULL,
    part   BIGINT NOT NULL,
    PRIMARY KEY (serial, part)
);
CREATE INDEX other_serials_part ON other_serials (part);

CREATE TABLE setup_failures (
    serial  TEXT COLLATE "C" NOT NULL,
    line    TEXT COLLATE "C" NOT NULL,
    station TEXT COLLATE "C" NOT NULL,
    taken   BIGINT NOT NULL,
    PRIMARY KEY (serial, line, station)
);

CREATE TABLE run_serials (
    run_id  TEXT COLLATE "C" NOT NULL,
    line    TEXT COLLATE "C" NOT NULL,
    station TEXT COLLATE "C" NOT NULL,
    serial  TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (run_id, line, station)
);

CREATE TABLE open_requests (
    run_id    TEXT COLLATE "C" PRIMARY KEY,
    line      TEXT COLLATE "C" NOT NULL,
    station   TEXT COLLATE "C" NOT NULL,
    serial    TEXT COLLATE "C" NOT NULL,
    recipe    TEXT COLLATE "C" NOT NULL,
    received  BIGINT NOT NULL,
    requested BIGINT NOT NULL,
    deadline  BIGINT NOT NULL
);
CREATE INDEX open_requests_serial ON open_requests (serial, line, station);
CREATE INDEX open_requests_deadline ON open_requests (deadline);

CREATE TABLE last_requests (
    line    TEXT COLLATE "C" NOT NULL,
    station TEXT COLLATE "C" NOT NULL,
    number  BIGINT NOT NULL,
    serial  TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (line, station)
);

-- == Recipes, job orders and administration

-- The plant's configuration (ADR 0062). Rows are only added.
CREATE TABLE config_revisions (
    kind        TEXT COLLATE "C" NOT NULL,
    name        TEXT COLLATE "C" NOT NULL,
    revision    BIGINT NOT NULL,
    digest      TEXT COLLATE "C" NOT NULL,
    body        BYTEA NOT NULL,
    attachments TEXT COLLATE "C" NOT NULL, -- JSON
    author      TEXT COLLATE "C" NOT NULL,
    reason      TEXT COLLATE "C" NOT NULL,
    at          BIGINT NOT NULL,
    since       BIGINT NOT NULL, -- timeline
    draft       TEXT COLLATE "C" NOT NULL DEFAULT '',
    is_rollback BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (kind, name, revision)
);

-- Changes that are not released (ADR 0074). Their templates are in config_attachments. Rows are never deleted.
CREATE TABLE drafts (
    id            TEXT COLLATE "C" PRIMARY KEY,
    seq           BIGINT NOT NULL UNIQUE,
    recipes       TEXT COLLATE "C" NOT NULL, -- JSON
    models        TEXT COLLATE "C" NOT NULL, -- JSON
    author        TEXT COLLATE "C" NOT NULL,
    authenticated BIGINT NOT NULL,
    reason        TEXT COLLATE "C" NOT NULL,
    at            BIGINT NOT NULL,
    state         TEXT COLLATE "C" NOT NULL,
    held          TEXT COLLATE "C" NOT NULL DEFAULT '',
    closed_by     TEXT COLLATE "C" NOT NULL DEFAULT '',
    closed_at     BIGINT
);

CREATE TABLE config_attachments (
    digest TEXT COLLATE "C" PRIMARY KEY,
    data   BYTEA NOT NULL
);

CREATE TABLE config_state (
    one         BIGINT PRIMARY KEY CHECK (one = 1),
    plant       TEXT COLLATE "C" NOT NULL, -- the same in backups, replicas and imports
    stamp       TEXT COLLATE "C" NOT NULL DEFAULT '', -- changes with config_revisions
    floor       BIGINT NOT NULL DEFAULT 0, -- new revisions are numbered above it
    floor_since BIGINT NOT NULL DEFAULT 0 -- timeline
);
INSERT INTO config_state (one, plant) VALUES (1, left(md5(random()::text), 12));

CREATE TABLE job_orders (
    line        TEXT COLLATE "C" NOT NULL,
    station     TEXT COLLATE "C" NOT NULL,
    count       BIGINT NOT NULL,
    at          BIGINT NOT NULL,
    by          TEXT COLLATE "C" NOT NULL,
    peer        TEXT COLLATE "C" NOT NULL,
    lot         TEXT COLLATE "C" NOT NULL,
    work_order  TEXT COLLATE "C" NOT NULL,
    product     TEXT COLLATE "C" NOT NULL,
    recipe      TEXT COLLATE "C" NOT NULL,
    recipe_kept BIGINT NOT NULL DEFAULT 0,
    expected    BIGINT NOT NULL,
    selection   BIGINT NOT NULL DEFAULT 0,
    since       BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (line, station, count, at, by, peer)
);
CREATE INDEX job_orders_since ON job_orders (line, station, since);

-- Append-only; see inspection.ModeChange and ADR 0080.
CREATE TABLE station_modes (
    line    TEXT COLLATE "C" NOT NULL,
    station TEXT COLLATE "C" NOT NULL,
    since   BIGINT NOT NULL,
    mode    TEXT COLLATE "C" NOT NULL CHECK (mode IN ('production', 'setup', 'removed')),
    created BIGINT NOT NULL,
    at      BIGINT NOT NULL,
    author  TEXT COLLATE "C" NOT NULL,
    reason  TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (line, station, since)
);

-- The simulated results that were taken in setup mode. They are deleted soon.
CREATE TABLE setup_frames (
    result    BIGINT PRIMARY KEY,
    line      TEXT COLLATE "C" NOT NULL,
    station   TEXT COLLATE "C" NOT NULL,
    camera    TEXT COLLATE "C" NOT NULL,
    received  BIGINT NOT NULL,
    has_image BIGINT NOT NULL
);
CREATE INDEX setup_frames_station ON setup_frames (line, station, has_image, result);

-- The audit log (ADR 0076); see inspection.AuditEntry.
CREATE TABLE audit_log (
    seq         BIGINT PRIMARY KEY,
    id          TEXT COLLATE "C" NOT NULL UNIQUE,
    at          BIGINT NOT NULL,
    node        TEXT COLLATE "C" NOT NULL,
    actor       TEXT COLLATE "C" NOT NULL,
    role        TEXT COLLATE "C" NOT NULL,
    origin      TEXT COLLATE "C" NOT NULL,
    action      TEXT COLLATE "C" NOT NULL,
    subject     TEXT COLLATE "C" NOT NULL,
    before_text TEXT COLLATE "C" NOT NULL,
    after_text  TEXT COLLATE "C" NOT NULL,
    detail      TEXT COLLATE "C" NOT NULL,
    reason      TEXT COLLATE "C" NOT NULL,
    override    BIGINT NOT NULL,
    count       BIGINT NOT NULL,
    prev        TEXT COLLATE "C" NOT NULL,
    hash        TEXT COLLATE "C" NOT NULL
);
CREATE INDEX audit_log_action ON audit_log (action, seq);
CREATE INDEX audit_log_subject ON audit_log (subject, seq);
-- +goose StatementBegin
CREATE FUNCTION refuse_audit_change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'the audit log is append-only';
END $$;
-- +goose StatementEnd
CREATE TRIGGER audit_log_no_change BEFORE UPDATE OR DELETE ON audit_log FOR EACH ROW EXECUTE FUNCTION refuse_audit_change();
CREATE TRIGGER audit_log_no_truncate BEFORE TRUNCATE ON audit_log EXECUTE FUNCTION refuse_audit_change();

CREATE TABLE shared_records (
    kind    TEXT COLLATE "C" NOT NULL,
    name    TEXT COLLATE "C" NOT NULL,
    version BIGINT NOT NULL,
    author  TEXT COLLATE "C" NOT NULL,
    at      BIGINT NOT NULL,
    body    BYTEA NOT NULL,
    PRIMARY KEY (kind, name)
);

-- == Replays (ADR 0073)

CREATE TABLE replays (
    id            TEXT COLLATE "C" PRIMARY KEY,
    recipe        TEXT COLLATE "C" NOT NULL,
    draft_id      TEXT COLLATE "C" NOT NULL,
    draft_key     TEXT COLLATE "C" NOT NULL,
    request       TEXT COLLATE "C" NOT NULL,
    set_digest    TEXT COLLATE "C" NOT NULL,
    defect_digest TEXT COLLATE "C" NOT NULL,
    state         TEXT COLLATE "C" NOT NULL CHECK (state IN ('running', 'done', 'failed', 'cancelled')),
    detail        TEXT COLLATE "C" NOT NULL DEFAULT '',
    cursor        TEXT COLLATE "C" NOT NULL DEFAULT '',
    listed        BIGINT NOT NULL DEFAULT 0,
    total         BIGINT NOT NULL DEFAULT 0,
    done          BIGINT NOT NULL DEFAULT 0,
    skipped       BIGINT NOT NULL DEFAULT 0,
    kept_bytes    BIGINT NOT NULL DEFAULT 0,
    at_risk       TEXT COLLATE "C" NOT NULL DEFAULT '[]',
    leader        TEXT COLLATE "C" NOT NULL,
    led_until     BIGINT NOT NULL,
    kept          BIGINT NOT NULL DEFAULT 0,
    started       BIGINT NOT NULL,
    ended         BIGINT,
    report        TEXT COLLATE "C"
);
CREATE INDEX replays_started ON replays (started, id);
CREATE INDEX replays_draft ON replays (draft_key, started, id);
CREATE INDEX replays_running ON replays (id) WHERE state = 'running';

CREATE TABLE replay_images (
    replay        TEXT COLLATE "C" NOT NULL,
    n             BIGINT NOT NULL,
    result        TEXT COLLATE "C" NOT NULL,
    state         TEXT COLLATE "C" NOT NULL CHECK (state IN ('open', 'same', 'changed', 'missing', 'unjudged')),
    holder        TEXT COLLATE "C" NOT NULL DEFAULT '',
    claim         TEXT COLLATE "C" NOT NULL DEFAULT '',
    due           BIGINT NOT NULL DEFAULT 0,
    attempts      BIGINT NOT NULL DEFAULT 0,
    waits         BIGINT NOT NULL DEFAULT 0,
    body          TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (replay, n)
);
CREATE INDEX replay_images_open ON replay_images (replay, due, n) WHERE state = 'open';
CREATE INDEX replay_images_notable ON replay_images (replay, n) WHERE state <> 'open' AND state <> 'same';
CREATE INDEX replay_images_result ON replay_images (replay, result);

-- == The order of changes, and restores

CREATE TABLE revision_counter (
    one      BIGINT PRIMARY KEY CHECK (one = 1),
    revision BIGINT NOT NULL,
    instant  BIGINT NOT NULL DEFAULT 0,
    wall     BIGINT NOT NULL DEFAULT 0
);
INSERT INTO revision_counter (one, revision) VALUES (1, 0);

CREATE TABLE histories (
    first_revision BIGINT PRIMARY KEY,
    id             TEXT COLLATE "C" NOT NULL
);
INSERT INTO histories (first_revision, id) VALUES (1, '');

CREATE TABLE database_file (
    one     BIGINT PRIMARY KEY CHECK (one = 1),
    file_id TEXT COLLATE "C" NOT NULL,
    starts  BIGINT NOT NULL
);
INSERT INTO database_file (one, file_id, starts) VALUES (1, left(md5(random()::text), 12), 0); -- see DatabaseID

CREATE TABLE restores (
    revision BIGINT PRIMARY KEY,
    at       BIGINT NOT NULL,
    instant  BIGINT NOT NULL DEFAULT 0,
    evidence TEXT COLLATE "C" NOT NULL
);

CREATE TABLE restore_waivers (
    restore_revision BIGINT NOT NULL REFERENCES restores (revision),
    serial           TEXT COLLATE "C" NOT NULL,
    author           TEXT COLLATE "C" NOT NULL,
    reason           TEXT COLLATE "C" NOT NULL,
    at               BIGINT NOT NULL,
    PRIMARY KEY (restore_revision, serial)
);

-- == Studies of a measurement system (ADR 0098)

-- Rows are never deleted. The images are in test_images.
CREATE TABLE studies (
    id      TEXT COLLATE "C" PRIMARY KEY,
    n       BIGINT NOT NULL UNIQUE,
    line    TEXT COLLATE "C" NOT NULL,
    station TEXT COLLATE "C" NOT NULL,
    body    TEXT COLLATE "C" NOT NULL -- JSON of assay.v1.Study
);

-- == Containments

-- See inspection.Containment. The holds themselves are dispositions.
CREATE TABLE containments (
    id             TEXT COLLATE "C" PRIMARY KEY,
    n              BIGINT NOT NULL UNIQUE,
    scope          TEXT COLLATE "C" NOT NULL,
    replays        TEXT COLLATE "C" NOT NULL,
    state          TEXT COLLATE "C" NOT NULL CHECK (state IN ('planning', 'planned', 'failed', 'applied', 'undone')),
    detail         TEXT COLLATE "C" NOT NULL DEFAULT '',
    range_from     BIGINT NOT NULL,
    range_to       BIGINT NOT NULL,
    holds_unjudged BIGINT NOT NULL,
    created        TEXT COLLATE "C" NOT NULL,
    applied        TEXT COLLATE "C",
    undone         TEXT COLLATE "C",
    cursor         BIGINT NOT NULL DEFAULT 0,
    active         BIGINT NOT NULL DEFAULT 1
);
CREATE INDEX containments_open ON containments (range_from) WHERE state = 'applied' AND active = 1;

-- The frames that a containment lists.
CREATE TABLE containment_items (
    containment TEXT COLLATE "C" NOT NULL,
    result      BIGINT NOT NULL,
    id          TEXT COLLATE "C" NOT NULL,
    part        BIGINT NOT NULL,
    kind        TEXT COLLATE "C" NOT NULL CHECK (kind IN ('affected', 'unjudged', 'pending')),
    state       TEXT COLLATE "C" NOT NULL CHECK (state IN ('pending', 'clean', 'listed', 'held', 'ended')),
    optional    BIGINT NOT NULL,
    replay      TEXT COLLATE "C" NOT NULL,
    node        TEXT COLLATE "C" NOT NULL,
    recipe      TEXT COLLATE "C" NOT NULL,
    why         TEXT COLLATE "C" NOT NULL,
    line        TEXT COLLATE "C" NOT NULL,
    station     TEXT COLLATE "C" NOT NULL,
    serial      TEXT COLLATE "C" NOT NULL,
    run_id      TEXT COLLATE "C" NOT NULL,
    view        TEXT COLLATE "C" NOT NULL,
    received    BIGINT NOT NULL,
    judgement   TEXT COLLATE "C",
    PRIMARY KEY (containment, result)
);
CREATE INDEX containment_items_state ON containment_items (containment, state, optional, kind, result);
CREATE INDEX containment_items_unsettled ON containment_items (result, optional, containment, state)
    WHERE state IN ('listed', 'pending');
CREATE INDEX containment_items_pending ON containment_items (containment, replay, node, recipe, result)
    WHERE state = 'pending';

-- == Clocks

CREATE TABLE epochs (
    start  BIGINT PRIMARY KEY,
    gap_ns BIGINT NOT NULL
);

CREATE TABLE clock_steps (
    n       BIGINT PRIMARY KEY,
    step_us BIGINT NOT NULL
);

CREATE TABLE camera_clocks (
    line      TEXT COLLATE "C" NOT NULL,
    station   TEXT COLLATE "C" NOT NULL,
    camera    TEXT COLLATE "C" NOT NULL,
    offset_ns BIGINT NOT NULL,
    PRIMARY KEY (line, station, camera)
);

-- == Image retention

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

CREATE TABLE bucket_cursor (
    one      BIGINT PRIMARY KEY CHECK (one = 1),
    revision BIGINT NOT NULL
);
INSERT INTO bucket_cursor (one, revision) VALUES (1, 0);

CREATE TABLE learning_reports (
    digest TEXT COLLATE "C" PRIMARY KEY,
    report TEXT COLLATE "C" NOT NULL
);

-- == Test sets (ADR 0072)

CREATE TABLE test_items (
    test_set    TEXT COLLATE "C" NOT NULL,
    id          TEXT COLLATE "C" NOT NULL,
    kind        TEXT COLLATE "C" NOT NULL CHECK (kind IN ('escape', 'defect', 'false_call', 'good', 'undecided')),
    pinned      BIGINT NOT NULL,
    priority    BIGINT NOT NULL,
    image_state TEXT COLLATE "C" NOT NULL CHECK (image_state IN ('pending', 'kept', 'lost')),
    image_size  BIGINT NOT NULL,
    sha256      TEXT COLLATE "C" NOT NULL,
    missing     TEXT COLLATE "C" NOT NULL,
    tried       BIGINT NOT NULL DEFAULT 0,
    file        TEXT COLLATE "C" NOT NULL,
    class       TEXT COLLATE "C" NOT NULL,
    author      TEXT COLLATE "C" NOT NULL,
    at          BIGINT,
    boxes       TEXT COLLATE "C" NOT NULL,
    image       TEXT COLLATE "C" NOT NULL,
    frame       TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (test_set, id)
);
CREATE INDEX test_items_id ON test_items (id);
CREATE INDEX test_items_sha256 ON test_items (sha256);
CREATE INDEX test_items_pending ON test_items (tried) WHERE image_state = 'pending';

CREATE TABLE test_drops (
    test_set TEXT COLLATE "C" NOT NULL,
    kind     TEXT COLLATE "C" NOT NULL,
    items    BIGINT NOT NULL,
    PRIMARY KEY (test_set, kind)
);

CREATE TABLE test_images (
    id         TEXT COLLATE "C" PRIMARY KEY,
    sha256     TEXT COLLATE "C" NOT NULL,
    keep_until BIGINT NOT NULL
);
CREATE INDEX test_images_sha256 ON test_images (sha256);

CREATE TABLE test_image_pieces (
    image TEXT COLLATE "C" NOT NULL,
    n     BIGINT NOT NULL,
    data  BYTEA NOT NULL,
    PRIMARY KEY (image, n)
);
-- Images are compressed already, or not worth the time.
ALTER TABLE test_image_pieces ALTER COLUMN data SET STORAGE EXTERNAL;

-- == Checks with master parts (ADR 0078)

CREATE TABLE challenge_states (
    line    TEXT COLLATE "C" NOT NULL,
    station TEXT COLLATE "C" NOT NULL,
    recipe  TEXT COLLATE "C" NOT NULL,
    state   TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (line, station, recipe)
);

CREATE TABLE check_marks (
    line     TEXT COLLATE "C" NOT NULL,
    station  TEXT COLLATE "C" NOT NULL,
    recipe   TEXT COLLATE "C" NOT NULL,
    kind     TEXT COLLATE "C" NOT NULL,
    serial   TEXT COLLATE "C" NOT NULL,
    taken    BIGINT NOT NULL,
    earliest BIGINT NOT NULL,
    latest   BIGINT NOT NULL,
    since    BIGINT NOT NULL,
    until    BIGINT NOT NULL,
    received BIGINT,
    detail   TEXT COLLATE "C" NOT NULL,
    run      TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (line, station, recipe, kind, serial, taken)
);
CREATE INDEX check_marks_until ON check_marks (line, station, until);
CREATE INDEX check_marks_latest ON check_marks (line, station, recipe, latest);

CREATE TABLE suspect_ranges (
    id            TEXT COLLATE "C" PRIMARY KEY,
    line          TEXT COLLATE "C" NOT NULL,
    station       TEXT COLLATE "C" NOT NULL,
    recipe        TEXT COLLATE "C" NOT NULL,
    failure       TEXT COLLATE "C" NOT NULL,
    since         BIGINT NOT NULL,
    until         BIGINT NOT NULL,
    received_from BIGINT NOT NULL,
    received_to   BIGINT NOT NULL,
    containment   TEXT COLLATE "C" NOT NULL DEFAULT '',
    freed         BIGINT NOT NULL DEFAULT 0
);
CREATE INDEX suspect_ranges_until ON suspect_ranges (line, station, until);

CREATE TABLE challenge_events (
    n            BIGINT PRIMARY KEY,
    line         TEXT COLLATE "C" NOT NULL,
    station      TEXT COLLATE "C" NOT NULL,
    recipe       TEXT COLLATE "C" NOT NULL,
    kind         TEXT COLLATE "C" NOT NULL,
    serial       TEXT COLLATE "C" NOT NULL,
    part         TEXT COLLATE "C" NOT NULL,
    detail       TEXT COLLATE "C" NOT NULL,
    at           BIGINT NOT NULL,
    suspect_from BIGINT,
    suspect_to   BIGINT
);

-- == Consumers and alarms

CREATE TABLE consumers (
    name          TEXT COLLATE "C" PRIMARY KEY,
    cursor        BIGINT NOT NULL,
    checkpoint    TEXT COLLATE "C" NOT NULL DEFAULT '',
    failing_since BIGINT,
    last_error    TEXT COLLATE "C" NOT NULL
);

CREATE TABLE consumer_leases (
    name       TEXT COLLATE "C" PRIMARY KEY,
    holder     TEXT COLLATE "C" NOT NULL,
    backend    TEXT COLLATE "C" NOT NULL,
    renewals   BIGINT NOT NULL,
    expires_at BIGINT NOT NULL
);

CREATE TABLE consumer_files (
    consumer TEXT COLLATE "C" NOT NULL,
    stem     TEXT COLLATE "C" NOT NULL,
    number   BIGINT NOT NULL,
    digest   TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (consumer, stem)
);

CREATE TABLE dead_letters (
    consumer TEXT COLLATE "C" NOT NULL,
    part     TEXT COLLATE "C" NOT NULL,
    revision BIGINT NOT NULL,
    error    TEXT COLLATE "C" NOT NULL,
    at       BIGINT NOT NULL,
    PRIMARY KEY (consumer, part, revision)
);

CREATE TABLE alarms (
    id         TEXT COLLATE "C" PRIMARY KEY,
    kind       TEXT COLLATE "C" NOT NULL,
    line       TEXT COLLATE "C" NOT NULL,
    station    TEXT COLLATE "C" NOT NULL,
    node       TEXT COLLATE "C" NOT NULL,
    subject    TEXT COLLATE "C" NOT NULL,
    message    TEXT COLLATE "C" NOT NULL,
    raised     BIGINT NOT NULL,
    raised_at  BIGINT,
    cleared    BIGINT NOT NULL,
    cleared_at BIGINT,
    acknowledged_by TEXT COLLATE "C" NOT NULL,
    acknowledged_at BIGINT
);
CREATE INDEX alarms_raised ON alarms (raised);
CREATE UNIQUE INDEX alarms_cleared ON alarms (cleared, kind, line, station, node, subject);

CREATE TABLE alarm_checkpoints (
    scope    TEXT COLLATE "C" PRIMARY KEY,
    token    TEXT COLLATE "C" NOT NULL,
    holder   TEXT COLLATE "C" NOT NULL,
    settings TEXT COLLATE "C" NOT NULL,
    state    TEXT COLLATE "C" NOT NULL
);

-- == Aggregates, which change in the transaction of their rows

CREATE TABLE result_counts (
    image_node  TEXT COLLATE "C" NOT NULL,
    simulated   BIGINT NOT NULL,
    verdict     TEXT COLLATE "C" NOT NULL,
    image_state TEXT COLLATE "C" NOT NULL,
    results     BIGINT NOT NULL,
    bytes       BIGINT NOT NULL,
    PRIMARY KEY (image_node, simulated, verdict, image_state)
);

CREATE TABLE stats_parts (
    step         BIGINT NOT NULL,
    line         TEXT COLLATE "C" NOT NULL,
    station      TEXT COLLATE "C" NOT NULL,
    recipe       TEXT COLLATE "C" NOT NULL,
    lot          TEXT COLLATE "C" NOT NULL,
    node         TEXT COLLATE "C" NOT NULL,
    pass         BIGINT NOT NULL,
    review       BIGINT NOT NULL,
    fail         BIGINT NOT NULL,
    undetermined BIGINT NOT NULL,
    first_runs   BIGINT NOT NULL,
    first_pass   BIGINT NOT NULL,
    first_good   BIGINT NOT NULL,
    escaped      BIGINT NOT NULL,
    retested     BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (step, line, station, recipe, lot, node)
) WITH (fillfactor = 70);

CREATE TABLE stats_defects (
    step        BIGINT NOT NULL,
    line        TEXT COLLATE "C" NOT NULL,
    station     TEXT COLLATE "C" NOT NULL,
    recipe      TEXT COLLATE "C" NOT NULL,
    lot         TEXT COLLATE "C" NOT NULL,
    node        TEXT COLLATE "C" NOT NULL,
    class       TEXT COLLATE "C" NOT NULL,
    code        TEXT COLLATE "C" NOT NULL,
    undecided   BIGINT NOT NULL,
    false_calls BIGINT NOT NULL,
    confirmed   BIGINT NOT NULL,
    missed      BIGINT NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, class, code)
) WITH (fillfactor = 70);

CREATE TABLE stats_locations (
    step        BIGINT NOT NULL,
    line        TEXT COLLATE "C" NOT NULL,
    station     TEXT COLLATE "C" NOT NULL,
    recipe      TEXT COLLATE "C" NOT NULL,
    lot         TEXT COLLATE "C" NOT NULL,
    node        TEXT COLLATE "C" NOT NULL,
    class       TEXT COLLATE "C" NOT NULL,
    view        TEXT COLLATE "C" NOT NULL,
    reference   TEXT COLLATE "C" NOT NULL,
    cell        BIGINT NOT NULL,
    undecided   BIGINT NOT NULL,
    false_calls BIGINT NOT NULL,
    confirmed   BIGINT NOT NULL,
    missed      BIGINT NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, class, view, reference, cell)
) WITH (fillfactor = 70);

CREATE TABLE stats_answers (
    step       BIGINT NOT NULL,
    line       TEXT COLLATE "C" NOT NULL,
    station    TEXT COLLATE "C" NOT NULL,
    recipe     TEXT COLLATE "C" NOT NULL,
    lot        TEXT COLLATE "C" NOT NULL,
    node       TEXT COLLATE "C" NOT NULL,
    time_bin   BIGINT NOT NULL,
    budget_bin BIGINT NOT NULL,
    answers    BIGINT NOT NULL,
    late       BIGINT NOT NULL,
    budget_us  BIGINT NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, time_bin, budget_bin)
) WITH (fillfactor = 70);

-- == Journals and leases (ADR 0028). Their times are on the timeline.

-- The state of the database as a whole; see serverRow.
CREATE TABLE server (
    one          BIGINT PRIMARY KEY CHECK (one = 1),
    -- The oldest schema version whose programs can use this schema. A migration that breaks them raises it.
    oldest_version BIGINT NOT NULL,
    accepted     BIGINT NOT NULL DEFAULT 0, -- see postgres.Timeline
    incarnation  TEXT COLLATE "C" NOT NULL DEFAULT '',
    generation   TEXT COLLATE "C" NOT NULL DEFAULT '',
    since        BIGINT NOT NULL DEFAULT 0,
    data_loss    BIGINT NOT NULL DEFAULT 0,
    first_loss   BIGINT NOT NULL DEFAULT 0, -- the first data_loss of the last generation that had one
    clock_offset BIGINT NOT NULL DEFAULT 0,
    modes        TEXT COLLATE "C" NOT NULL DEFAULT '' -- differs after each insert into station_modes
);
INSERT INTO server (one, oldest_version) VALUES (1, 1);

-- How far each node's journal is shipped, and its lease.
CREATE TABLE journals (
    id         TEXT COLLATE "C" PRIMARY KEY,
    node       TEXT COLLATE "C" NOT NULL,
    starts     BIGINT NOT NULL DEFAULT 0,
    process    TEXT COLLATE "C" NOT NULL DEFAULT '',
    position   BIGINT NOT NULL DEFAULT 0, -- moves in the transaction of the entries
    generation TEXT COLLATE "C" NOT NULL DEFAULT '', -- of the lease
    renewed    BIGINT NOT NULL DEFAULT 0,
    expires    BIGINT NOT NULL DEFAULT 0,
    data_loss  BIGINT NOT NULL DEFAULT 0, -- commits were found lost then, and the node has not been back since
    last_process TEXT COLLATE "C" NOT NULL DEFAULT '', -- JSON of lastProcess
    forgotten  TEXT COLLATE "C" NOT NULL DEFAULT '' -- by whom and when
) WITH (fillfactor = 20);

-- The cameras whose frames a node may confirm from its journal alone.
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
    moved   BIGINT NOT NULL DEFAULT 0, -- when the camera went to another node; 0: it has not
    report  TEXT COLLATE "C" NOT NULL DEFAULT '{}', -- JSON of inspection.CameraReport
    PRIMARY KEY (journal, conn)
);
CREATE INDEX registrations_station ON registrations (line, station, camera);

-- When the latest command for a station or a result was received, for an hour.
CREATE TABLE commands (
    subject  TEXT COLLATE "C" PRIMARY KEY,
    received BIGINT NOT NULL
);
CREATE INDEX commands_received ON commands (received);

-- Logins to the page (ADR 0066).
CREATE TABLE sessions (
    digest     TEXT COLLATE "C" PRIMARY KEY, -- of the token
    account    TEXT COLLATE "C" NOT NULL,
    account_at BIGINT NOT NULL, -- shared_records.at of the account
    generation TEXT COLLATE "C" NOT NULL, -- the session ends with it
    used       BIGINT NOT NULL
);

-- Which node held each armed station, and since when (ADR 0063). Rows are only added; the newest one counts.
CREATE TABLE station_terms (
    line    TEXT COLLATE "C" NOT NULL,
    station TEXT COLLATE "C" NOT NULL,
    since   BIGINT NOT NULL,
    node    TEXT COLLATE "C" NOT NULL, -- empty: the station was given up
    journal TEXT COLLATE "C" NOT NULL,
    abrupt  BIGINT NOT NULL, -- 1: it was taken from a node without a lease
    PRIMARY KEY (line, station, since)
);

-- Writes that bypassed the journal; see receipt.
CREATE TABLE receipts (token TEXT COLLATE "C" PRIMARY KEY);

-- Serials that must not pass, because the database lacks something about them.
CREATE TABLE holds (
    serial TEXT COLLATE "C" NOT NULL,
    since  BIGINT NOT NULL,
    reason TEXT COLLATE "C" NOT NULL,
    entry  TEXT COLLATE "C" NOT NULL -- JSON of an entry that was refused, or empty
);
CREATE INDEX holds_serial ON holds (serial, since);

-- == Hot rows (ADR 0065); see hotTables

-- +goose StatementBegin
CREATE FUNCTION count_update() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.updates := OLD.updates + 1;
    NEW.band := NEW.updates / 64;
    RETURN NEW;
END $$;

-- Adds the column band to the end of each table's primary key.
DO $$
DECLARE
    hot TEXT;
    key TEXT;
BEGIN
    FOREACH hot IN ARRAY ARRAY['journals', 'last_requests', 'result_counts', 'revision_counter',
                               'stats_defects', 'stats_locations', 'stats_parts'] LOOP
        SELECT pg_get_constraintdef(oid) INTO key FROM pg_constraint WHERE conrelid = hot::regclass AND contype = 'p';
        EXECUTE format('ALTER TABLE %1$s ADD updates BIGINT NOT NULL DEFAULT 0, ADD band BIGINT NOT NULL DEFAULT 0;
            ALTER TABLE %1$s DROP CONSTRAINT %1$s_pkey, ADD %2$s, band);
            CREATE TRIGGER bands BEFORE UPDATE ON %1$s FOR EACH ROW EXECUTE FUNCTION count_update()',
            hot, rtrim(key, ')'));
    END LOOP;
END $$;
-- +goose StatementEnd

-- == What has changed (ADR 0065); see Topic

-- The stamps of a topic differ after each commit that changed it. It has one, or more after concurrent changes.
CREATE TABLE change_stamps (
    topic TEXT COLLATE "C" NOT NULL,
    stamp TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (topic, stamp)
);

-- +goose StatementBegin
-- It waits for no other transaction: a node that hangs must not hold up the heartbeats of the others.
CREATE FUNCTION stamp_change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM change_stamps WHERE topic = TG_ARGV[0]
        AND stamp = ANY (ARRAY(SELECT stamp FROM change_stamps WHERE topic = TG_ARGV[0] FOR UPDATE SKIP LOCKED));
    INSERT INTO change_stamps VALUES (TG_ARGV[0], gen_random_uuid());
    RETURN NULL;
END $$;
-- +goose StatementEnd

CREATE TRIGGER stamp AFTER INSERT OR UPDATE OR DELETE ON alarms EXECUTE FUNCTION stamp_change('alarms');
CREATE TRIGGER stamp AFTER UPDATE OR DELETE ON alarm_checkpoints EXECUTE FUNCTION stamp_change('alarms');
CREATE TRIGGER stamp AFTER INSERT OR UPDATE OR DELETE ON audit_log EXECUTE FUNCTION stamp_change('audit');
CREATE TRIGGER stamp AFTER INSERT OR UPDATE OR DELETE ON camera_clocks EXECUTE FUNCTION stamp_change('camera_clocks');
CREATE TRIGGER stamp AFTER INSERT OR UPDATE OR DELETE ON challenge_states EXECUTE FUNCTION stamp_change('challenges');
CREATE TRIGGER stamp AFTER INSERT OR UPDATE ON suspect_ranges EXECUTE FUNCTION stamp_change('challenges');
CREATE TRIGGER stamp_loss AFTER UPDATE OF first_loss ON server EXECUTE FUNCTION stamp_change('challenges');
CREATE TRIGGER stamp AFTER INSERT ON restores EXECUTE FUNCTION stamp_change('challenges');
CREATE TRIGGER stamp AFTER INSERT OR UPDATE OR DELETE ON config_state EXECUTE FUNCTION stamp_change('config');
CREATE TRIGGER stamp AFTER INSERT OR UPDATE ON containments EXECUTE FUNCTION stamp_change('containments');
CREATE TRIGGER stamp_open AFTER UPDATE OF active ON containments EXECUTE FUNCTION stamp_change('challenges');
CREATE TRIGGER stamp AFTER INSERT OR UPDATE OR DELETE ON epochs EXECUTE FUNCTION stamp_change('epochs');
CREATE TRIGGER stamp AFTER INSERT OR UPDATE OR DELETE ON job_orders EXECUTE FUNCTION stamp_change('job_orders');
CREATE TRIGGER stamp AFTER INSERT OR UPDATE OF state ON replays EXECUTE FUNCTION stamp_change('replays');
CREATE TRIGGER stamp AFTER INSERT OR UPDATE OR DELETE ON shared_records EXECUTE FUNCTION stamp_change('shared_records');
CREATE TRIGGER stamp AFTER INSERT OR UPDATE OR DELETE ON station_terms EXECUTE FUNCTION stamp_change('terms');
CREATE TRIGGER stamp AFTER INSERT OR UPDATE OR DELETE ON registrations EXECUTE FUNCTION stamp_change('cluster');
CREATE TRIGGER stamp AFTER INSERT OR DELETE ON journals EXECUTE FUNCTION stamp_change('cluster');
-- Any update but a shipment or a renewal.
CREATE TRIGGER stamp_update AFTER UPDATE ON journals FOR EACH ROW WHEN (
    (OLD.expires = 0) <> (NEW.expires = 0) OR
    to_jsonb(OLD) - '{position,renewed,expires,updates,band}'::text[] <>
    to_jsonb(NEW) - '{position,renewed,expires,updates,band}'::text[]
) EXECUTE FUNCTION stamp_change('cluster');

-- == Constraints across partitions

-- One result per frame. A trigger fills the table, so no statement can bypass it. Runs have no such key: their ids repeat.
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

-- == Partitions (ADR 0035)

-- A partition is one table TABLE_ID for each partitioned table, for the row numbers [first, next).
CREATE TABLE partitions (
    id             BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    first          BIGINT NOT NULL, -- 0: it holds the rows that were carried over from dropped partitions
    next           BIGINT NOT NULL,
    closed         BIGINT,          -- wall clock when the next one began
    closed_instant BIGINT,          -- the same on the timeline
    cleaned        BIGINT           -- NULL: attached. Else nothing refers to its results up to this one any more.
);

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
-- A run with a standing finding stays as long as its serial does.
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
            WHERE serial = t.serial AND serial <> '' AND superseded_by = 0
                AND (line = t.line AND station = t.station OR rework IS NOT NULL) OFFSET 0) p
        UNION SELECT p.* FROM touched t, LATERAL (SELECT n, serial, run_id, line, station, first, last FROM parts
            WHERE serial = t.serial AND serial <> '' AND standing = 1 AND carrier = 0 OFFSET 0) p
        UNION SELECT p.* FROM touched t, LATERAL (SELECT part FROM other_serials WHERE serial = t.serial OFFSET 0) o,
            LATERAL (SELECT n, serial, run_id, line, station, first, last FROM parts WHERE n = o.part OFFSET 0) p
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
        serials AS (DELETE FROM other_serials WHERE part = ANY (ARRAY(SELECT n FROM gone))),
        letters AS (DELETE FROM dead_letters WHERE part = ANY (ARRAY(SELECT id FROM gone))),
        objects AS (UPDATE bucket_images SET result = 0, received = 0 WHERE id = ANY (ARRAY(SELECT id FROM gone))),
        files AS (INSERT INTO expired_images SELECT image_node, image_ref FROM gone
            WHERE image_state IN ('pending', 'kept') AND image_node <> '(bucket)' ON CONFLICT DO NOTHING),
        runs AS (DELETE FROM run_serials s WHERE run_id = ANY (ARRAY(SELECT run_id FROM gone))
            AND (run_id, line, station, serial) IN (SELECT run_id, line, station, serial FROM gone)
            AND (SELECT n FROM parts WHERE run_id = s.run_id AND run_id <> '' AND serial = s.serial LIMIT 1) IS NULL),
        ranges AS (DELETE FROM gaps WHERE (line, station, camera, session, last) IN
            (SELECT line, station, camera, session, seq FROM gone WHERE stub = 1)),
        counts AS (INSERT INTO result_counts (image_node, simulated, verdict, image_state, results, bytes, band)
            SELECT image_node, simulated, effective_verdict, image_state, -count(*), -sum(image_size - image_saved),
                coalesce((SELECT band FROM result_counts c WHERE (c.image_node, c.simulated, c.verdict, c.image_state) =
                    (g.image_node, g.simulated, g.effective_verdict, g.image_state) ORDER BY band DESC LIMIT 1), 0)
            FROM gone g GROUP BY 1, 2, 3, 4
            ON CONFLICT (image_node, simulated, verdict, image_state, band)
            DO UPDATE SET results = result_counts.results + excluded.results, bytes = result_counts.bytes + excluded.bytes)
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
        DELETE FROM serial_segments s
            WHERE (SELECT n FROM results WHERE n > s.since AND n <= s.through LIMIT 1) IS NULL
            AND (SELECT n FROM results WHERE revision > s.since AND revision <= s.through AND revision <> n LIMIT 1) IS NULL;
    END LOOP;
END $$;
-- +goose StatementEnd

SELECT add_partition(1, 0, 0);
