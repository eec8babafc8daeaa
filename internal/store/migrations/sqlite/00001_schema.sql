-- +goose Up
-- The schema of a node's SQLite database. ../postgres has the same tables, and TestIntegrationSchemasMatch compares them.
--
-- Times are microseconds since 1970 UTC. "Timeline" marks an inspection.Instant instead. Enums are stored by the names
-- that package inspection gives them, and flags as 0 or 1.
--
-- A commit writes every page that it touches, so its cost is the number of B-trees that a frame enters. There is no
-- index that another one can replace. Each index ends in the row number n, which SQLite adds by itself. On the tables
-- that every frame enters, a CHECK lists its alternatives with OR: IN would build a temporary table for each row.

-- == Results and their evidence

-- One row for each frame key. n is the row's first revision, so the table itself is in the order of changes, and only
-- rows that changed later need an index by revision.
CREATE TABLE results (
    n                 INTEGER PRIMARY KEY,
    id                TEXT    NOT NULL, -- derived from the frame key
    line              TEXT    NOT NULL,
    station           TEXT    NOT NULL,
    camera            TEXT    NOT NULL,
    session           TEXT    NOT NULL,
    seq               INTEGER NOT NULL,
    stub              INTEGER NOT NULL DEFAULT 0, -- only the key is known: a gap, or an announcement before its frame
    attempt           INTEGER NOT NULL DEFAULT 0,
    view              TEXT    NOT NULL DEFAULT '',
    reference         TEXT    NOT NULL DEFAULT '',
    serial            TEXT    NOT NULL DEFAULT '',
    run_id            TEXT    NOT NULL DEFAULT '',
    lot               TEXT    NOT NULL DEFAULT '',
    work_order        TEXT    NOT NULL DEFAULT '',
    product           TEXT    NOT NULL DEFAULT '',
    recipe            TEXT    NOT NULL DEFAULT '',
    captured_at       INTEGER,
    encoder           INTEGER,
    sensor            TEXT    NOT NULL DEFAULT '',
    calibration       INTEGER NOT NULL DEFAULT 0,
    local_time        INTEGER, -- inspection.Frame.LocalTime
    budget_ns         INTEGER NOT NULL DEFAULT 0,
    simulated         INTEGER NOT NULL DEFAULT 0 CHECK (simulated IN (0, 1)),
    image_format      TEXT    NOT NULL DEFAULT 'unknown',
    pixel_format      INTEGER NOT NULL DEFAULT 0,
    width             INTEGER NOT NULL DEFAULT 0,
    height            INTEGER NOT NULL DEFAULT 0,
    stride            INTEGER NOT NULL DEFAULT 0,
    image_size        INTEGER NOT NULL DEFAULT 0,
    image_saved       INTEGER NOT NULL DEFAULT 0, -- bytes, by compression
    image_xxh128      TEXT    NOT NULL DEFAULT '', -- tells a retry from another image
    image_sha256      TEXT    NOT NULL DEFAULT '', -- written when the file is stored
    image_ref         TEXT    NOT NULL DEFAULT '', -- the path below the images folder
    image_node        TEXT    NOT NULL DEFAULT '', -- the node that has the file; empty in SQLite
    -- none: the frame has no bytes.
    image_state       TEXT    NOT NULL DEFAULT 'none' CHECK (
        image_state = 'pending' OR image_state = 'shed' OR image_state = 'kept' OR image_state = 'none'
        OR image_state = 'lost'),
    effective_verdict TEXT    NOT NULL CHECK (
        effective_verdict = 'PASS' OR effective_verdict = 'FAIL' OR effective_verdict = 'REVIEW'
        OR effective_verdict = 'UNDETERMINED'),
    effective_source  TEXT    NOT NULL,
    effective_reason  TEXT    NOT NULL DEFAULT '',
    received          INTEGER NOT NULL,
    recorded          INTEGER NOT NULL,
    revision          INTEGER NOT NULL,
    part              INTEGER NOT NULL DEFAULT 0, -- n of its part; 0: none
    duplicate         INTEGER NOT NULL DEFAULT 0, -- its part had this image already, and does not count it again
    master            INTEGER NOT NULL DEFAULT 0, -- inspection.Result.Master
    open              INTEGER NOT NULL CHECK (open IN (0, 1)), -- inspection.NeedsReview
    superseded        INTEGER NOT NULL DEFAULT 0, -- it would be open, but a later run has cleared its part
    held              INTEGER NOT NULL DEFAULT 0, -- inspection.IsHeld
    reviewed          INTEGER NOT NULL DEFAULT 0 CHECK (reviewed IN (0, 1)), -- it has an active disposition
    labelled          INTEGER NOT NULL DEFAULT 0, -- its image is training data, or is on hold
    -- The eviction rank of an image that is not labelled; see images.Rank. An open PASS is a spot check.
    base_rank         INTEGER GENERATED ALWAYS AS (
        CASE WHEN simulated = 1 THEN 0 WHEN master = 1 THEN 2 WHEN effective_verdict = 'PASS' THEN open
            WHEN reviewed = 1 THEN 1 ELSE 2 END
    ) VIRTUAL,
    changed           INTEGER GENERATED ALWAYS AS (revision <> n) VIRTUAL CHECK (revision >= n),
    CHECK (image_state <> 'kept' OR (image_ref <> '' AND image_sha256 <> ''))
);
CREATE UNIQUE INDEX results_id ON results (id);
CREATE UNIQUE INDEX results_changed ON results (revision) WHERE revision <> n;
-- A list without a filter merges the scans of the four verdicts.
CREATE INDEX results_verdict ON results (simulated, effective_verdict, received);
CREATE INDEX results_camera ON results (line, station, camera, received);
CREATE INDEX results_recipe ON results (recipe, product, received);
CREATE INDEX results_session ON results (session, received);
CREATE INDEX results_serial ON results (serial, received) WHERE serial <> '';
CREATE INDEX results_run ON results (run_id, received) WHERE run_id <> '';
CREATE INDEX results_lot ON results (lot, received) WHERE lot <> '';
CREATE INDEX results_work_order ON results (work_order, received) WHERE work_order <> '';
CREATE INDEX results_open ON results (simulated, received) WHERE open = 1;
CREATE INDEX results_held ON results (simulated, received) WHERE held = 1;
CREATE INDEX results_reviewed ON results (simulated, received) WHERE reviewed = 1;
CREATE INDEX results_pending ON results (n) WHERE image_state = 'pending';
-- The expression is evictionRank in image_index.go.
CREATE INDEX results_kept ON results ((CASE WHEN labelled = 1 THEN 3 ELSE base_rank END), n)
    WHERE image_state = 'kept';

-- Append-only. n is the result's n times 2^20, plus the index among that result's judgements. So the table is its own
-- index by result.
CREATE TABLE judgements (
    n               INTEGER PRIMARY KEY,
    result          INTEGER NOT NULL REFERENCES results (n),
    role            TEXT    NOT NULL,
    verdict         TEXT    NOT NULL CHECK (
        verdict = 'PASS' OR verdict = 'FAIL' OR verdict = 'REVIEW' OR verdict = 'UNDETERMINED'),
    source          TEXT    NOT NULL,
    reason          TEXT    NOT NULL,
    detail          TEXT    NOT NULL,
    defects         TEXT, -- JSON: the called defects and the retained candidates
    regions         TEXT, -- JSON: the result of each region with a tool
    codes           TEXT, -- JSON: what the code tools have read
    facts           TEXT, -- JSON
    timings         TEXT, -- JSON
    model_name      TEXT    NOT NULL,
    model_version   TEXT    NOT NULL,
    model_digest    TEXT    NOT NULL,
    recipe_name     TEXT    NOT NULL,
    recipe_revision INTEGER NOT NULL,
    recipe_digest   TEXT    NOT NULL,
    node            TEXT    NOT NULL,
    device          TEXT    NOT NULL, -- empty if no model ran
    spot_check      INTEGER NOT NULL DEFAULT 0,
    spot_chance     INTEGER NOT NULL DEFAULT 0, -- inspection.Judgement.SpotCheckChance, in billionths
    at              INTEGER,
    heatmap         TEXT, -- JSON: its area and range
    heatmap_png     BLOB, -- last, so that lists do not read it
    CHECK (n >> 20 = result),
    -- Only a model that is named by its digest gives PASS.
    CHECK (verdict <> 'PASS' OR (source = 'model' AND model_digest <> ''))
);
-- +goose StatementBegin
CREATE TRIGGER judgements_no_update BEFORE UPDATE ON judgements
BEGIN
    SELECT RAISE(ABORT, 'judgements are append-only');
END;
-- +goose StatementEnd

-- The classes that any judgement of a result called, or that an operator gave a called defect.
-- received is the result's, so that a page is one scan.
CREATE TABLE called_defects (
    class    TEXT    NOT NULL,
    received INTEGER NOT NULL,
    result   INTEGER NOT NULL,
    PRIMARY KEY (class, received, result)
) WITHOUT ROWID;

-- The verdicts that were sent to the line. A repeated announcement is one row.
CREATE TABLE announced (
    n       INTEGER PRIMARY KEY,
    result  INTEGER NOT NULL REFERENCES results (n),
    verdict TEXT    NOT NULL CHECK (
        verdict = 'PASS' OR verdict = 'FAIL' OR verdict = 'REVIEW' OR verdict = 'UNDETERMINED'),
    source  TEXT    NOT NULL,
    reason  TEXT    NOT NULL,
    at      INTEGER NOT NULL, -- 0: not stated
    UNIQUE (result, verdict, source, reason, at)
);

-- Append-only: a withdrawn disposition stays, and so does its withdrawal.
CREATE TABLE dispositions (
    n         INTEGER PRIMARY KEY,
    result    INTEGER NOT NULL REFERENCES results (n),
    id        TEXT    NOT NULL,
    kind      TEXT    NOT NULL CHECK (
        kind IN ('real', 'false_call', 'escape', 'withdrawn', 'inconclusive', 'judged_good', 'judged_bad',
            'contained')),
    judgement INTEGER NOT NULL,
    defect_id INTEGER NOT NULL,
    withdraws TEXT    NOT NULL, -- the id of another disposition, or empty
    class     TEXT    NOT NULL,
    code      TEXT    NOT NULL,
    box       TEXT    NOT NULL, -- JSON
    blind     INTEGER NOT NULL CHECK (blind IN (0, 1)),
    operator  TEXT    NOT NULL,
    comment   TEXT    NOT NULL,
    at        INTEGER NOT NULL,
    revision  INTEGER NOT NULL DEFAULT 0, -- of the result or part that its author saw; 0: not stated
    bulk      TEXT    NOT NULL DEFAULT '', -- the id of its bulk decision, or empty
    UNIQUE (result, id)
);
CREATE INDEX dispositions_result ON dispositions (result, n);
CREATE INDEX dispositions_bulk ON dispositions (bulk) WHERE bulk <> '';

-- One row for each range of frames that a camera lost; see gaps.go.
CREATE TABLE gaps (
    line      TEXT    NOT NULL,
    station   TEXT    NOT NULL,
    camera    TEXT    NOT NULL,
    session   TEXT    NOT NULL,
    first     INTEGER NOT NULL,
    last      INTEGER NOT NULL,
    reason    TEXT    NOT NULL,
    simulated INTEGER NOT NULL,
    at        INTEGER,
    recorded  INTEGER NOT NULL,
    first_id  TEXT    NOT NULL DEFAULT '', -- the result ids of its first and last frame
    last_id   TEXT    NOT NULL DEFAULT '',
    entry     TEXT    NOT NULL DEFAULT '', -- JSON of inspection.Entry
    PRIMARY KEY (line, station, camera, session, first, last)
) WITHOUT ROWID;
CREATE INDEX gaps_ids ON gaps (last_id, first_id);

-- One row for each result that an operator has open (ADR 0051). Each new claim deletes the expired ones.
CREATE TABLE review_claims (
    id       TEXT    PRIMARY KEY, -- of the result
    part     INTEGER NOT NULL, -- n of its part, or its own
    line     TEXT    NOT NULL,
    operator TEXT    NOT NULL,
    client   TEXT    NOT NULL,
    expires  INTEGER NOT NULL -- timeline
);

-- The serials of one line's results that changed in the revisions (since, through]; see serial_search.go. No frame's
-- commit writes here.
CREATE TABLE serial_segments (
    through INTEGER NOT NULL,
    line    TEXT    NOT NULL,
    since   INTEGER NOT NULL,
    serials TEXT    NOT NULL, -- the newest first, each between two line feeds
    PRIMARY KEY (through, line)
);

-- == Parts

-- One row for each run: one measurement of a part at one station. n is that of the run's first result, whose id is the
-- part's. As in results, revision equals n until the row changes.
CREATE TABLE parts (
    n               INTEGER PRIMARY KEY,
    line            TEXT    NOT NULL,
    station         TEXT    NOT NULL,
    serial          TEXT    NOT NULL,
    run_id          TEXT    NOT NULL,
    run             INTEGER NOT NULL,
    lot             TEXT    NOT NULL,
    work_order      TEXT    NOT NULL,
    product         TEXT    NOT NULL,
    recipe          TEXT    NOT NULL,
    recipe_revision INTEGER NOT NULL,
    other_recipe    TEXT    NOT NULL,
    verdict         TEXT    NOT NULL CHECK (
        verdict = 'PASS' OR verdict = 'FAIL' OR verdict = 'REVIEW' OR verdict = 'UNDETERMINED'),
    complete        INTEGER NOT NULL CHECK (complete = 0 OR complete = 1),
    closed          INTEGER NOT NULL CHECK (closed = 0 OR closed = 1),
    replaced        INTEGER NOT NULL CHECK (replaced = 0 OR replaced = 1),
    expected_views  TEXT, -- JSON: the views that make it complete
    views           TEXT    NOT NULL, -- JSON: the number of frames by view and verdict
    began           INTEGER NOT NULL, -- receipt of its first frame; it never changes, so pages stay in order
    first           INTEGER NOT NULL, -- the earliest and the latest receipt of its frames
    last            INTEGER NOT NULL,
    until           INTEGER NOT NULL,
    deadline        INTEGER NOT NULL DEFAULT 0, -- timeline: no further view is waited for
    revision        INTEGER NOT NULL,
    event           INTEGER NOT NULL, -- the revision at which it was published to consumers; 0: not yet
    run_order       TEXT, -- JSON of inspection.RunOrder
    superseded_by   INTEGER NOT NULL DEFAULT 0, -- n of a run that surely is a later measurement; 0: none
    serial_in_doubt INTEGER NOT NULL DEFAULT 0,
    overruled       INTEGER NOT NULL DEFAULT 0, -- the sum of stats.Overruled over its frames
    rework          TEXT, -- JSON of inspection.Rework (ADR 0055); NULL: it was always good
    standing        INTEGER NOT NULL DEFAULT 0, -- inspection.Part.Stands
    carrier         INTEGER NOT NULL DEFAULT 0, -- inspection.Part.Carrier
    master          INTEGER NOT NULL DEFAULT 0, -- inspection.Part.Master
    CHECK (verdict <> 'PASS' OR complete = 1)
);
CREATE UNIQUE INDEX parts_changed ON parts (revision) WHERE revision <> n;
CREATE UNIQUE INDEX parts_event ON parts (event) WHERE event > n;
CREATE INDEX parts_verdict ON parts (verdict, began);
CREATE INDEX parts_serial ON parts (serial, line, station, began) WHERE serial <> '';
CREATE INDEX parts_current ON parts (serial, superseded_by, line, station) WHERE serial <> '';
CREATE INDEX parts_standing ON parts (serial) WHERE standing = 1 AND carrier = 0 AND serial <> '';
-- Not unique: run ids are counters that start again.
CREATE INDEX parts_run ON parts (run_id, serial, line, station) WHERE run_id <> '';
CREATE INDEX parts_lot ON parts (lot, began) WHERE lot <> '';
CREATE INDEX parts_work_order ON parts (work_order, began) WHERE work_order <> '';
-- run > 0 holds for every part. Only lists state it, so PostgreSQL cannot choose these to search for a serial.
CREATE INDEX parts_recipe ON parts (recipe, product, began) WHERE run > 0;
CREATE INDEX parts_station ON parts (line, station, began) WHERE run > 0;
CREATE INDEX parts_waiting ON parts (deadline) WHERE complete = 0 AND closed = 0;
CREATE INDEX parts_in_doubt ON parts (deadline) WHERE serial_in_doubt = 1;

-- The runs with standing findings against a serial that is not their own: inspection.Rework.OtherSerials.
CREATE TABLE other_serials (
    serial TEXT    NOT NULL,
    part   INTEGER NOT NULL,
    PRIMARY KEY (serial, part)
) WITHOUT ROWID;
CREATE INDEX other_serials_part ON other_serials (part);

-- When a serial last had a defect in setup mode. It withdraws earlier runs that are recorded late.
CREATE TABLE setup_failures (
    serial  TEXT    NOT NULL,
    line    TEXT    NOT NULL,
    station TEXT    NOT NULL,
    taken   INTEGER NOT NULL, -- timeline
    PRIMARY KEY (serial, line, station)
) WITHOUT ROWID;

-- Serials that were bound to a run after it was measured. They apply to its late frames.
CREATE TABLE run_serials (
    run_id  TEXT    NOT NULL,
    line    TEXT    NOT NULL,
    station TEXT    NOT NULL,
    serial  TEXT    NOT NULL,
    PRIMARY KEY (run_id, line, station)
) WITHOUT ROWID;

-- Requests of armed stations that have no run yet (ADR 0048). The run's first frame or gap deletes the row.
CREATE TABLE open_requests (
    run_id    TEXT    PRIMARY KEY,
    line      TEXT    NOT NULL,
    station   TEXT    NOT NULL,
    serial    TEXT    NOT NULL,
    recipe    TEXT    NOT NULL,
    received  INTEGER NOT NULL,
    requested INTEGER NOT NULL, -- timeline
    deadline  INTEGER NOT NULL -- timeline: from then on no node handles the request
) WITHOUT ROWID;
CREATE INDEX open_requests_serial ON open_requests (serial, line, station);
CREATE INDEX open_requests_deadline ON open_requests (deadline);

-- The last request that a PLC numbered, so that a restarted node recognises a cyclic write of it.
CREATE TABLE last_requests (
    line    TEXT    NOT NULL,
    station TEXT    NOT NULL,
    number  INTEGER NOT NULL,
    serial  TEXT    NOT NULL,
    PRIMARY KEY (line, station)
) WITHOUT ROWID;

-- == Recipes, job orders and administration

-- The plant's configuration (ADR 0062). Rows are only added.
CREATE TABLE config_revisions (
    kind        TEXT NOT NULL,
    name        TEXT NOT NULL,
    revision    INTEGER NOT NULL,
    digest      TEXT NOT NULL,
    body        BLOB NOT NULL,
    attachments TEXT NOT NULL, -- JSON
    author      TEXT NOT NULL,
    reason      TEXT NOT NULL,
    at          INTEGER NOT NULL,
    since       INTEGER NOT NULL, -- timeline
    draft       TEXT NOT NULL DEFAULT '',
    is_rollback INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (kind, name, revision)
);

-- Changes that are not released (ADR 0074). Their templates are in config_attachments. Rows are never deleted.
CREATE TABLE drafts (
    id            TEXT PRIMARY KEY,
    seq           INTEGER NOT NULL UNIQUE,
    recipes       TEXT NOT NULL, -- JSON
    models        TEXT NOT NULL, -- JSON
    author        TEXT NOT NULL,
    authenticated INTEGER NOT NULL,
    reason        TEXT NOT NULL,
    at            INTEGER NOT NULL,
    state         TEXT NOT NULL,
    held          TEXT NOT NULL DEFAULT '',
    closed_by     TEXT NOT NULL DEFAULT '',
    closed_at     INTEGER
);

CREATE TABLE config_attachments (
    digest TEXT PRIMARY KEY,
    data   BLOB NOT NULL
);

CREATE TABLE config_state (
    one         INTEGER PRIMARY KEY CHECK (one = 1),
    plant       TEXT NOT NULL, -- the same in backups, replicas and imports
    stamp       TEXT NOT NULL DEFAULT '', -- changes with config_revisions
    floor       INTEGER NOT NULL DEFAULT 0, -- new revisions are numbered above it
    floor_since INTEGER NOT NULL DEFAULT 0 -- timeline
);
INSERT INTO config_state (one, plant) VALUES (1, lower(hex(randomblob(6))));

-- One row for each changeover of a station; see inspection.JobOrder.
CREATE TABLE job_orders (
    line        TEXT    NOT NULL,
    station     TEXT    NOT NULL,
    count       INTEGER NOT NULL,
    at          INTEGER NOT NULL,
    by          TEXT    NOT NULL,
    peer        TEXT    NOT NULL,
    lot         TEXT    NOT NULL,
    work_order  TEXT    NOT NULL,
    product     TEXT    NOT NULL,
    recipe      TEXT    NOT NULL,
    recipe_kept INTEGER NOT NULL DEFAULT 0, -- it named no recipe, and has that of the order before it
    expected    INTEGER NOT NULL,
    selection   INTEGER NOT NULL DEFAULT 0, -- a PLC's number, so that it is not carried out again after a restart
    since       INTEGER NOT NULL DEFAULT 0, -- timeline: it is active from then on
    PRIMARY KEY (line, station, count, at, by, peer)
) WITHOUT ROWID;
CREATE INDEX job_orders_since ON job_orders (line, station, since);

-- Append-only; see inspection.ModeChange and ADR 0080.
CREATE TABLE station_modes (
    line    TEXT    NOT NULL,
    station TEXT    NOT NULL,
    since   INTEGER NOT NULL, -- timeline
    mode    TEXT    NOT NULL CHECK (mode IN ('production', 'setup', 'removed')),
    created INTEGER NOT NULL,
    at      INTEGER NOT NULL,
    author  TEXT    NOT NULL,
    reason  TEXT    NOT NULL,
    PRIMARY KEY (line, station, since)
) WITHOUT ROWID;

-- The simulated results that were taken in setup mode. They are deleted soon.
CREATE TABLE setup_frames (
    result    INTEGER PRIMARY KEY,
    line      TEXT    NOT NULL,
    station   TEXT    NOT NULL,
    camera    TEXT    NOT NULL,
    received  INTEGER NOT NULL,
    has_image INTEGER NOT NULL -- its image was to be kept
);
CREATE INDEX setup_frames_station ON setup_frames (line, station, has_image, result);

-- The audit log (ADR 0076); see inspection.AuditEntry.
CREATE TABLE audit_log (
    seq         INTEGER PRIMARY KEY,
    id          TEXT    NOT NULL UNIQUE,
    at          INTEGER NOT NULL,
    node        TEXT    NOT NULL,
    actor       TEXT    NOT NULL,
    role        TEXT    NOT NULL,
    origin      TEXT    NOT NULL,
    action      TEXT    NOT NULL,
    subject     TEXT    NOT NULL,
    before_text TEXT    NOT NULL,
    after_text  TEXT    NOT NULL,
    detail      TEXT    NOT NULL,
    reason      TEXT    NOT NULL,
    override    INTEGER NOT NULL,
    count       INTEGER NOT NULL,
    prev        TEXT    NOT NULL,
    hash        TEXT    NOT NULL
);
CREATE INDEX audit_log_action ON audit_log (action, seq);
CREATE INDEX audit_log_subject ON audit_log (subject, seq);
-- +goose StatementBegin
CREATE TRIGGER audit_log_no_update BEFORE UPDATE ON audit_log
BEGIN
    SELECT RAISE(ABORT, 'the audit log is append-only');
END;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE TRIGGER audit_log_no_delete BEFORE DELETE ON audit_log
BEGIN
    SELECT RAISE(ABORT, 'the audit log is append-only');
END;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE TRIGGER audit_log_no_replace BEFORE INSERT ON audit_log
WHEN EXISTS (SELECT 1 FROM audit_log WHERE seq = NEW.seq OR id = NEW.id) -- REPLACE fires no DELETE trigger
BEGIN
    SELECT RAISE(ABORT, 'the audit log is append-only');
END;
-- +goose StatementEnd

-- The latest version of each API key, account and certificate; see inspection.SharedRecord.
CREATE TABLE shared_records (
    kind    TEXT    NOT NULL,
    name    TEXT    NOT NULL,
    version INTEGER NOT NULL,
    author  TEXT    NOT NULL,
    at      INTEGER NOT NULL,
    body    BLOB    NOT NULL,
    PRIMARY KEY (kind, name)
) WITHOUT ROWID;

-- == Replays (ADR 0073)

CREATE TABLE replays (
    id            TEXT    PRIMARY KEY,
    recipe        TEXT    NOT NULL,
    draft_id      TEXT    NOT NULL,
    draft_key     TEXT    NOT NULL, -- ReplaySide.Key
    request       TEXT    NOT NULL, -- JSON
    set_digest    TEXT    NOT NULL,
    defect_digest TEXT    NOT NULL,
    state         TEXT    NOT NULL CHECK (state IN ('running', 'done', 'failed', 'cancelled')),
    detail        TEXT    NOT NULL DEFAULT '',
    cursor        TEXT    NOT NULL DEFAULT '', -- of the filter's next page
    listed        INTEGER NOT NULL DEFAULT 0,
    total         INTEGER NOT NULL DEFAULT 0,
    done          INTEGER NOT NULL DEFAULT 0,
    skipped       INTEGER NOT NULL DEFAULT 0, -- frames that a live replay had no room for
    kept_bytes    INTEGER NOT NULL DEFAULT 0, -- of the images that a live replay keeps
    at_risk       TEXT    NOT NULL DEFAULT '[]', -- JSON: nodes, see EnterReplay
    leader        TEXT    NOT NULL, -- the node that lists the images, or writes the report
    led_until     INTEGER NOT NULL, -- timeline
    kept          INTEGER NOT NULL DEFAULT 0, -- 1: it is cited; -1: it is being deleted
    started       INTEGER NOT NULL,
    ended         INTEGER,
    report        TEXT    -- JSON
);
CREATE INDEX replays_started ON replays (started, id);
CREATE INDEX replays_draft ON replays (draft_key, started, id);
CREATE INDEX replays_running ON replays (id) WHERE state = 'running';

CREATE TABLE replay_images (
    replay        TEXT    NOT NULL,
    n             INTEGER NOT NULL,
    result        TEXT    NOT NULL,
    state         TEXT    NOT NULL CHECK (state IN ('open', 'same', 'changed', 'missing', 'unjudged')),
    holder        TEXT    NOT NULL DEFAULT '', -- the node that has claimed it
    claim         TEXT    NOT NULL DEFAULT '', -- only this claim may store the outcome
    due           INTEGER NOT NULL DEFAULT 0, -- timeline: from when it may be claimed
    attempts      INTEGER NOT NULL DEFAULT 0, -- claims that were not given back
    waits         INTEGER NOT NULL DEFAULT 0, -- how often it was put off
    body          TEXT    NOT NULL, -- JSON of inspection.ReplayImage
    PRIMARY KEY (replay, n)
);
CREATE INDEX replay_images_open ON replay_images (replay, due, n) WHERE state = 'open';
CREATE INDEX replay_images_notable ON replay_images (replay, n) WHERE state <> 'open' AND state <> 'same';
CREATE INDEX replay_images_result ON replay_images (replay, result);

-- == The order of changes, and restores

-- The last revision that was assigned. The highest one in results may be deleted one day.
CREATE TABLE revision_counter (
    one      INTEGER PRIMARY KEY CHECK (one = 1),
    revision INTEGER NOT NULL,
    instant  INTEGER NOT NULL DEFAULT 0, -- the timeline at that change
    wall     INTEGER NOT NULL DEFAULT 0 -- the wall clock at that change
);
INSERT INTO revision_counter (one, revision) VALUES (1, 0);

-- A history is a range of revisions, up to the first one of the next history. A cursor names the history of its
-- revision, so a revision that is assigned again after a restore is not taken for the lost one.
CREATE TABLE histories (
    first_revision INTEGER PRIMARY KEY,
    id             TEXT    NOT NULL
);
INSERT INTO histories (first_revision, id) VALUES (1, '');

-- The database file at the last start; see datadir.Start.
CREATE TABLE database_file (
    one     INTEGER PRIMARY KEY CHECK (one = 1),
    file_id TEXT    NOT NULL, -- empty: not known
    starts  INTEGER NOT NULL
);
INSERT INTO database_file (one, file_id, starts) VALUES (1, '', 0);

-- Changes after a restore's revision may be lost.
CREATE TABLE restores (
    revision INTEGER PRIMARY KEY,
    at       INTEGER NOT NULL,
    instant  INTEGER NOT NULL DEFAULT 0, -- timeline
    evidence TEXT    NOT NULL -- how it was detected
);

-- An admin lets runs from before a restore count again.
CREATE TABLE restore_waivers (
    restore_revision INTEGER NOT NULL REFERENCES restores (revision),
    serial           TEXT    NOT NULL, -- empty: all parts
    author           TEXT    NOT NULL,
    reason           TEXT    NOT NULL,
    at               INTEGER NOT NULL,
    PRIMARY KEY (restore_revision, serial)
);

-- == Studies of a measurement system (ADR 0098)

-- Rows are never deleted. The images are in test_images.
CREATE TABLE studies (
    id      TEXT    PRIMARY KEY,
    n       INTEGER NOT NULL UNIQUE,
    line    TEXT    NOT NULL,
    station TEXT    NOT NULL,
    body    TEXT    NOT NULL -- JSON of assay.v1.Study
);

-- == Containments

-- See inspection.Containment. The holds themselves are dispositions.
CREATE TABLE containments (
    id             TEXT    PRIMARY KEY,
    n              INTEGER NOT NULL UNIQUE,
    scope          TEXT    NOT NULL, -- JSON
    replays        TEXT    NOT NULL, -- JSON
    state          TEXT    NOT NULL CHECK (state IN ('planning', 'planned', 'failed', 'applied', 'undone')),
    detail         TEXT    NOT NULL DEFAULT '',
    range_from     INTEGER NOT NULL, -- of the scope, as the next
    range_to       INTEGER NOT NULL,
    holds_unjudged INTEGER NOT NULL,
    created        TEXT    NOT NULL, -- JSON of inspection.ContainmentStep, as the next two
    applied        TEXT,
    undone         TEXT,
    cursor         INTEGER NOT NULL DEFAULT 0, -- results up to this revision were searched for its frames
    active         INTEGER NOT NULL DEFAULT 1 -- it may need work
);
CREATE INDEX containments_open ON containments (range_from) WHERE state = 'applied' AND active = 1;

-- The frames that a containment lists.
CREATE TABLE containment_items (
    containment TEXT    NOT NULL,
    result      INTEGER NOT NULL,
    id          TEXT    NOT NULL, -- of the result
    part        INTEGER NOT NULL,
    kind        TEXT    NOT NULL CHECK (kind IN ('affected', 'unjudged', 'pending')),
    state       TEXT    NOT NULL CHECK (state IN ('pending', 'clean', 'listed', 'held', 'ended')),
    optional    INTEGER NOT NULL, -- it is held only with holds_unjudged
    replay      TEXT    NOT NULL, -- that judges a pending frame
    node        TEXT    NOT NULL, -- that has the image
    recipe      TEXT    NOT NULL,
    why         TEXT    NOT NULL,
    line        TEXT    NOT NULL,
    station     TEXT    NOT NULL,
    serial      TEXT    NOT NULL,
    run_id      TEXT    NOT NULL,
    view        TEXT    NOT NULL,
    received    INTEGER NOT NULL,
    judgement   TEXT, -- JSON: what the hold of an affected frame will add to its result
    PRIMARY KEY (containment, result)
);
CREATE INDEX containment_items_state ON containment_items (containment, state, optional, kind, result);
CREATE INDEX containment_items_unsettled ON containment_items (result, optional, containment, state)
    WHERE state IN ('listed', 'pending');
CREATE INDEX containment_items_pending ON containment_items (containment, replay, node, recipe, result)
    WHERE state = 'pending';

-- == Clocks

-- Where the timeline jumped according to a wall clock, and by how much.
CREATE TABLE epochs (
    start  INTEGER PRIMARY KEY,
    gap_ns INTEGER NOT NULL
);

-- Steps of the wall clock. The times of results up to revision n may be wrong by as much.
CREATE TABLE clock_steps (
    n       INTEGER PRIMARY KEY,
    step_us INTEGER NOT NULL
);

-- By how much a camera's wall clock usually lags behind that of its sender.
CREATE TABLE camera_clocks (
    line      TEXT    NOT NULL,
    station   TEXT    NOT NULL,
    camera    TEXT    NOT NULL,
    offset_ns INTEGER NOT NULL,
    PRIMARY KEY (line, station, camera)
) WITHOUT ROWID;

-- == Image retention

-- The clock by which images age. After elapsed microseconds of it, this was the last revision.
CREATE TABLE age_checkpoints (
    node     TEXT    NOT NULL, -- as results.image_node
    elapsed  INTEGER NOT NULL,
    wall     INTEGER NOT NULL,
    revision INTEGER NOT NULL,
    PRIMARY KEY (node, elapsed)
);

-- Images that belong in images.bucket. result and received are 0 once retention has deleted the result.
CREATE TABLE bucket_images (
    id       TEXT    PRIMARY KEY,
    result   INTEGER NOT NULL,
    received INTEGER NOT NULL,
    object   TEXT    NOT NULL,
    uploaded INTEGER NOT NULL DEFAULT 0
);
CREATE INDEX bucket_images_result ON bucket_images (result);
CREATE INDEX bucket_images_queued ON bucket_images (result) WHERE uploaded = 0;

-- The changes of parts up to this revision have been searched for such images.
CREATE TABLE bucket_cursor (
    one      INTEGER PRIMARY KEY CHECK (one = 1),
    revision INTEGER NOT NULL
);
INSERT INTO bucket_cursor (one, revision) VALUES (1, 0);

-- The inspection.LearningReport of each learned version that was proposed.
CREATE TABLE learning_reports (
    digest TEXT PRIMARY KEY, -- of the version
    report TEXT NOT NULL -- JSON
);

-- == Test sets (ADR 0072)

-- One row for each inspection.TestItem. A set exists while it has a row.
CREATE TABLE test_items (
    test_set    TEXT    NOT NULL,
    id          TEXT    NOT NULL, -- of its result, or from the SHA-256 of a file
    kind        TEXT    NOT NULL CHECK (kind IN ('escape', 'defect', 'false_call', 'good', 'undecided')),
    pinned      INTEGER NOT NULL,
    priority    INTEGER NOT NULL, -- the limits of a recipe's own set drop the lowest first
    image_state TEXT    NOT NULL CHECK (image_state IN ('pending', 'kept', 'lost')),
    image_size  INTEGER NOT NULL,
    sha256      TEXT    NOT NULL, -- empty until the image is kept
    missing     TEXT    NOT NULL,
    tried       INTEGER NOT NULL DEFAULT 0, -- when copying the image last failed
    file        TEXT    NOT NULL,
    class       TEXT    NOT NULL,
    author      TEXT    NOT NULL,
    at          INTEGER,
    boxes       TEXT    NOT NULL, -- JSON
    image       TEXT    NOT NULL, -- JSON of inspection.ImageInfo
    frame       TEXT    NOT NULL, -- JSON
    PRIMARY KEY (test_set, id)
);
CREATE INDEX test_items_id ON test_items (id);
CREATE INDEX test_items_sha256 ON test_items (sha256);
CREATE INDEX test_items_pending ON test_items (tried) WHERE image_state = 'pending';

-- How many items the limits of a recipe's own set have dropped.
CREATE TABLE test_drops (
    test_set TEXT    NOT NULL,
    kind     TEXT    NOT NULL,
    items    INTEGER NOT NULL,
    PRIMARY KEY (test_set, kind)
);

-- The test sets' copies of images. id is random, so deleting a copy never touches the pieces of a newer one.
CREATE TABLE test_images (
    id         TEXT    PRIMARY KEY,
    sha256     TEXT    NOT NULL, -- empty while its pieces are being written or deleted
    keep_until INTEGER NOT NULL -- also if no item has it
);
CREATE INDEX test_images_sha256 ON test_images (sha256);

CREATE TABLE test_image_pieces (
    image TEXT    NOT NULL,
    n     INTEGER NOT NULL,
    data  BLOB    NOT NULL,
    PRIMARY KEY (image, n)
);

-- == Checks with master parts (ADR 0078)

-- One row for each station and each recipe with a challenge that has run there.
CREATE TABLE challenge_states (
    line    TEXT NOT NULL,
    station TEXT NOT NULL,
    recipe  TEXT NOT NULL,
    state   TEXT NOT NULL, -- JSON of inspection.ChallengeState
    PRIMARY KEY (line, station, recipe)
);

-- Every inspection.CheckMark there has been. The interlock refuses the runs that were taken during the stop of one.
CREATE TABLE check_marks (
    line     TEXT    NOT NULL,
    station  TEXT    NOT NULL,
    recipe   TEXT    NOT NULL,
    kind     TEXT    NOT NULL,
    serial   TEXT    NOT NULL,
    taken    INTEGER NOT NULL, -- timeline, as are the next four
    earliest INTEGER NOT NULL,
    latest   INTEGER NOT NULL,
    since    INTEGER NOT NULL,
    until    INTEGER NOT NULL, -- 0: it is no stop; or inspection.StillStopped
    received INTEGER,
    detail   TEXT    NOT NULL,
    run      TEXT    NOT NULL,
    PRIMARY KEY (line, station, recipe, kind, serial, taken)
);
CREATE INDEX check_marks_until ON check_marks (line, station, until);
CREATE INDEX check_marks_latest ON check_marks (line, station, recipe, latest);

-- Every inspection.SuspectRange there has been.
CREATE TABLE suspect_ranges (
    id            TEXT    PRIMARY KEY,
    line          TEXT    NOT NULL,
    station       TEXT    NOT NULL,
    recipe        TEXT    NOT NULL,
    failure       TEXT    NOT NULL,
    since         INTEGER NOT NULL, -- timeline
    until         INTEGER NOT NULL, -- timeline
    received_from INTEGER NOT NULL,
    received_to   INTEGER NOT NULL,
    containment   TEXT    NOT NULL DEFAULT '', -- the applied one that holds its parts
    freed         INTEGER NOT NULL DEFAULT 0
);
CREATE INDEX suspect_ranges_until ON suspect_ranges (line, station, until);

-- Append-only; see inspection.ChallengeEvent. n is a revision.
CREATE TABLE challenge_events (
    n            INTEGER PRIMARY KEY,
    line         TEXT    NOT NULL,
    station      TEXT    NOT NULL,
    recipe       TEXT    NOT NULL,
    kind         TEXT    NOT NULL,
    serial       TEXT    NOT NULL,
    part         TEXT    NOT NULL, -- its id; retention may have deleted it
    detail       TEXT    NOT NULL,
    at           INTEGER NOT NULL,
    suspect_from INTEGER,
    suspect_to   INTEGER
);

-- == Consumers and alarms

-- A consumer has handled all events (parts.event) up to its cursor.
CREATE TABLE consumers (
    name          TEXT    PRIMARY KEY,
    cursor        INTEGER NOT NULL,
    checkpoint    TEXT    NOT NULL DEFAULT '', -- what else it needs to resume; only package delivery reads it
    failing_since INTEGER, -- NULL: it is healthy
    last_error    TEXT    NOT NULL
) WITHOUT ROWID;

-- Which node notifies a consumer; see ConsumerLease. It stays empty in SQLite.
CREATE TABLE consumer_leases (
    name       TEXT    PRIMARY KEY,
    holder     TEXT    NOT NULL,
    backend    TEXT    NOT NULL,
    renewals   INTEGER NOT NULL,
    expires_at INTEGER NOT NULL
);

-- A file consumer's last file of each lot or hour. The folder cannot tell, because its reader removes files.
CREATE TABLE consumer_files (
    consumer TEXT    NOT NULL,
    stem     TEXT    NOT NULL, -- the file's name without number and extension
    number   INTEGER NOT NULL, -- from 1
    digest   TEXT    NOT NULL, -- of its content
    PRIMARY KEY (consumer, stem)
) WITHOUT ROWID;

-- Parts that a consumer refused, with its error.
CREATE TABLE dead_letters (
    consumer TEXT    NOT NULL,
    part     TEXT    NOT NULL, -- its id
    revision INTEGER NOT NULL,
    error    TEXT    NOT NULL,
    at       INTEGER NOT NULL,
    PRIMARY KEY (consumer, part, revision)
) WITHOUT ROWID;

-- raised and cleared are the revisions of an alarm's two events. cleared is 0 while it is active.
CREATE TABLE alarms (
    id         TEXT    PRIMARY KEY,
    kind       TEXT    NOT NULL,
    line       TEXT    NOT NULL,
    station    TEXT    NOT NULL,
    node       TEXT    NOT NULL,
    subject    TEXT    NOT NULL,
    message    TEXT    NOT NULL,
    raised     INTEGER NOT NULL,
    raised_at  INTEGER,
    cleared    INTEGER NOT NULL,
    cleared_at INTEGER,
    acknowledged_by TEXT NOT NULL,
    acknowledged_at INTEGER
);
CREATE INDEX alarms_raised ON alarms (raised);
-- It also admits only one active alarm for a condition.
CREATE UNIQUE INDEX alarms_cleared ON alarms (cleared, kind, line, station, node, subject);

-- See AlarmCheckpoint.
CREATE TABLE alarm_checkpoints (
    scope    TEXT    PRIMARY KEY,
    token    TEXT    NOT NULL,
    holder   TEXT    NOT NULL,
    settings TEXT    NOT NULL,
    state    TEXT    NOT NULL
);

-- == Aggregates, which change in the transaction of their rows

-- The number of results and the bytes of their images.
CREATE TABLE result_counts (
    image_node  TEXT    NOT NULL,
    simulated   INTEGER NOT NULL,
    verdict     TEXT    NOT NULL,
    image_state TEXT    NOT NULL,
    results     INTEGER NOT NULL,
    bytes       INTEGER NOT NULL,
    PRIMARY KEY (image_node, simulated, verdict, image_state)
) WITHOUT ROWID;

-- The statistics of each quarter hour (ADR 0052). step is its start in Unix seconds. node made the change, so one
-- node's row may be negative. For the counters, see stats.Parts.
CREATE TABLE stats_parts (
    step         INTEGER NOT NULL,
    line         TEXT    NOT NULL,
    station      TEXT    NOT NULL,
    recipe       TEXT    NOT NULL,
    lot          TEXT    NOT NULL,
    node         TEXT    NOT NULL,
    pass         INTEGER NOT NULL,
    review       INTEGER NOT NULL,
    fail         INTEGER NOT NULL,
    undetermined INTEGER NOT NULL,
    first_runs   INTEGER NOT NULL,
    first_pass   INTEGER NOT NULL,
    first_good   INTEGER NOT NULL,
    escaped      INTEGER NOT NULL,
    retested     INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (step, line, station, recipe, lot, node)
) WITHOUT ROWID;

-- See stats.Outcomes.
CREATE TABLE stats_defects (
    step        INTEGER NOT NULL,
    line        TEXT    NOT NULL,
    station     TEXT    NOT NULL,
    recipe      TEXT    NOT NULL,
    lot         TEXT    NOT NULL,
    node        TEXT    NOT NULL,
    class       TEXT    NOT NULL,
    code        TEXT    NOT NULL,
    undecided   INTEGER NOT NULL,
    false_calls INTEGER NOT NULL,
    confirmed   INTEGER NOT NULL,
    missed      INTEGER NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, class, code)
) WITHOUT ROWID;

-- The same by stats.Defect.Cell.
CREATE TABLE stats_locations (
    step        INTEGER NOT NULL,
    line        TEXT    NOT NULL,
    station     TEXT    NOT NULL,
    recipe      TEXT    NOT NULL,
    lot         TEXT    NOT NULL,
    node        TEXT    NOT NULL,
    class       TEXT    NOT NULL,
    view        TEXT    NOT NULL,
    reference   TEXT    NOT NULL,
    cell        INTEGER NOT NULL,
    undecided   INTEGER NOT NULL,
    false_calls INTEGER NOT NULL,
    confirmed   INTEGER NOT NULL,
    missed      INTEGER NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, class, view, reference, cell)
) WITHOUT ROWID;

-- See stats.AnswerBin. Answer times are measured after the commit, so they cannot be counted again.
CREATE TABLE stats_answers (
    step       INTEGER NOT NULL,
    line       TEXT    NOT NULL,
    station    TEXT    NOT NULL,
    recipe     TEXT    NOT NULL,
    lot        TEXT    NOT NULL,
    node       TEXT    NOT NULL,
    time_bin   INTEGER NOT NULL,
    budget_bin INTEGER NOT NULL,
    answers    INTEGER NOT NULL,
    late       INTEGER NOT NULL,
    budget_us  INTEGER NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, time_bin, budget_bin)
) WITHOUT ROWID;
