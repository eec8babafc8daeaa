-- +goose Up
-- max_age is how old the image can have been when it was received, in microseconds. It is 0 for a result from before
-- this migration.
ALTER TABLE results ADD COLUMN max_age INTEGER NOT NULL DEFAULT 0;

-- variant names the graph of the model that ran. It is empty if no model ran, and before this migration.
ALTER TABLE judgements ADD COLUMN variant TEXT NOT NULL DEFAULT '';

-- answer is the start of the body with which a webhook refused the part.
ALTER TABLE dead_letters ADD COLUMN answer TEXT NOT NULL DEFAULT '';

-- fields contains the plant's own fields as a JSON object, or is empty if there are none. See inspection.Fields.
ALTER TABLE results ADD COLUMN fields TEXT NOT NULL DEFAULT '';
ALTER TABLE parts ADD COLUMN fields TEXT NOT NULL DEFAULT '';
ALTER TABLE job_orders ADD COLUMN fields TEXT NOT NULL DEFAULT '';

-- belt_window is inspection.BeltWindow as JSON, which says where a part lay on its belt. It is NULL for other frames.
ALTER TABLE results ADD COLUMN belt_window TEXT;

-- examined counts the parts that the search has found in the scope. It is NULL for a containment from before this
-- migration.
ALTER TABLE containments ADD COLUMN examined INTEGER;

-- A product that somebody has begun in the editor, but has not created yet.
CREATE TABLE unfinished_products (
    name         TEXT PRIMARY KEY,
    revision     INTEGER NOT NULL,
    yaml         TEXT NOT NULL,
    templates    TEXT NOT NULL, -- a JSON object with the digest in config_attachments of each file
    models       TEXT NOT NULL, -- a JSON list of NAME@VERSION
    editor_state TEXT NOT NULL,
    author       TEXT NOT NULL,
    at           INTEGER NOT NULL
);

-- unjudged is 1 if the frame did not pass, although it has no defect or spot check that a person could decide. Only
-- the frames of the review queue need the mark, and a stored frame does not get it in case of doubt.
ALTER TABLE results ADD COLUMN unjudged INTEGER NOT NULL DEFAULT 0;
DROP INDEX results_kept;
UPDATE results SET unjudged = 1 WHERE open = 1 AND image_state = 'kept' AND effective_source <> 'model'
    AND NOT EXISTS (SELECT 1 FROM judgements j WHERE j.n BETWEEN (results.n << 20) AND (results.n << 20) + 1048575 AND (
        j.spot_check = 1 OR j.source = 'model' AND j.verdict <> 'PASS' OR j.defects LIKE '%"called":true%' AND (
            j.cause IS NULL OR NOT (j.cause LIKE '%"TOO_DARK"%' OR j.cause LIKE '%"TOO_BRIGHT"%'
                OR j.cause LIKE '%"LOW_CONTRAST"%' OR j.cause LIKE '%"BLURRED"%'))));
-- The expression is evictionRank in image_index.go.
CREATE INDEX results_kept ON results ((CASE WHEN simulated = 1 THEN 0
    WHEN held = 1 OR open = 1 AND labelled = 1 THEN 5
    WHEN open = 1 AND unjudged = 0 THEN CASE WHEN effective_verdict = 'PASS' THEN 4 ELSE 5 END
    WHEN labelled = 1 THEN 3 ELSE base_rank END), n)
    WHERE image_state = 'kept';

-- Logins to the page (ADR 0066).
CREATE TABLE sessions (
    digest     TEXT PRIMARY KEY, -- of the token
    account    TEXT    NOT NULL,
    account_at INTEGER NOT NULL, -- shared_records.at of the account
    generation TEXT    NOT NULL, -- always empty: a node that finds a restored database deletes the sessions
    used       INTEGER NOT NULL
);

-- One row for each time in which a belt was not observed; see inspection.UnobservedPeriod. Times are in microseconds.
CREATE TABLE unobserved_periods (
    line       TEXT    NOT NULL,
    station    TEXT    NOT NULL,
    camera     TEXT    NOT NULL,
    session    TEXT    NOT NULL,
    number     INTEGER NOT NULL,
    began      INTEGER NOT NULL,
    ended      INTEGER NOT NULL,
    video_time INTEGER,
    reason     TEXT    NOT NULL,
    detail     TEXT    NOT NULL,
    recipe     TEXT    NOT NULL,
    lot        TEXT    NOT NULL,
    change     INTEGER NOT NULL, -- It increases with each new or longer period, and is the cursor of the alarms.
    PRIMARY KEY (line, station, camera, session, number)
);
CREATE INDEX unobserved_periods_ended ON unobserved_periods (ended);
CREATE INDEX unobserved_periods_change ON unobserved_periods (change);
