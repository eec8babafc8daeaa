-- +goose Up
-- max_age is how old the image can have been when it was received, in microseconds. It is 0 for a result from before
-- this migration.
ALTER TABLE results ADD COLUMN max_age BIGINT NOT NULL DEFAULT 0;

-- variant names the graph of the model that ran. It is empty if no model ran, and before this migration.
ALTER TABLE judgements ADD COLUMN variant TEXT COLLATE "C" NOT NULL DEFAULT '';

-- answer is the start of the body with which a webhook refused the part.
ALTER TABLE dead_letters ADD COLUMN answer TEXT COLLATE "C" NOT NULL DEFAULT '';

-- fields contains the plant's own fields as a JSON object, or is empty if there are none. See inspection.Fields.
ALTER TABLE results ADD COLUMN fields TEXT COLLATE "C" NOT NULL DEFAULT '';
ALTER TABLE parts ADD COLUMN fields TEXT COLLATE "C" NOT NULL DEFAULT '';
ALTER TABLE job_orders ADD COLUMN fields TEXT COLLATE "C" NOT NULL DEFAULT '';

-- belt_window is inspection.BeltWindow as JSON, which says where a part lay on its belt. It is NULL for other frames.
ALTER TABLE results ADD COLUMN belt_window TEXT COLLATE "C";

-- examined counts the parts that the search has found in the scope. It is NULL for a containment from before this
-- migration.
ALTER TABLE containments ADD COLUMN examined BIGINT;

-- A product that somebody has begun in the editor, but has not created yet.
CREATE TABLE unfinished_products (
    name         TEXT COLLATE "C" PRIMARY KEY,
    revision     BIGINT NOT NULL,
    yaml         TEXT COLLATE "C" NOT NULL,
    templates    TEXT COLLATE "C" NOT NULL, -- a JSON object with the digest in config_attachments of each file
    models       TEXT COLLATE "C" NOT NULL, -- a JSON list of NAME@VERSION
    editor_state TEXT COLLATE "C" NOT NULL,
    author       TEXT COLLATE "C" NOT NULL,
    at           BIGINT NOT NULL
);

-- unjudged is 1 if the frame did not pass, although it has no defect or spot check that a person could decide. Only
-- the frames of the review queue need the mark, and a stored frame does not get it in case of doubt.
ALTER TABLE results ADD COLUMN unjudged BIGINT NOT NULL DEFAULT 0;
DROP INDEX results_kept;
UPDATE results SET unjudged = 1 WHERE open = 1 AND image_state = 'kept' AND effective_source <> 'model'
    AND NOT EXISTS (SELECT 1 FROM judgements j WHERE j.n BETWEEN (results.n << 20) AND (results.n << 20) + 1048575 AND (
        j.spot_check = 1 OR j.source = 'model' AND j.verdict <> 'PASS' OR j.defects LIKE '%"called":true%' AND (
            j.cause IS NULL OR NOT (j.cause LIKE '%"TOO_DARK"%' OR j.cause LIKE '%"TOO_BRIGHT"%'
                OR j.cause LIKE '%"LOW_CONTRAST"%' OR j.cause LIKE '%"BLURRED"%'))));
-- The expression is evictionRank in image_index.go.
CREATE INDEX results_kept ON results (image_node, (CASE WHEN simulated = 1 THEN 0
    WHEN held = 1 OR open = 1 AND labelled = 1 THEN 5
    WHEN open = 1 AND unjudged = 0 THEN CASE WHEN effective_verdict = 'PASS' THEN 4 ELSE 5 END
    WHEN labelled = 1 THEN 3 ELSE base_rank END), n)
    WHERE image_state = 'kept';

-- A node of 0.6.0 would let parts pass that this version refuses, so such a node must stop using the database.
UPDATE server SET oldest_version = 7;

-- One row for each time in which a belt was not observed; see inspection.UnobservedPeriod. Times are in microseconds.
CREATE TABLE unobserved_periods (
    line       TEXT COLLATE "C" NOT NULL,
    station    TEXT COLLATE "C" NOT NULL,
    camera     TEXT COLLATE "C" NOT NULL,
    session    TEXT COLLATE "C" NOT NULL,
    number     BIGINT NOT NULL,
    began      BIGINT NOT NULL,
    ended      BIGINT NOT NULL,
    video_time BIGINT,
    reason     TEXT COLLATE "C" NOT NULL,
    detail     TEXT COLLATE "C" NOT NULL,
    recipe     TEXT COLLATE "C" NOT NULL,
    lot        TEXT COLLATE "C" NOT NULL,
    change     BIGINT NOT NULL, -- It increases with each new or longer period, and is the cursor of the alarms.
    PRIMARY KEY (line, station, camera, session, number)
);
CREATE INDEX unobserved_periods_ended ON unobserved_periods (ended);
CREATE INDEX unobserved_periods_change ON unobserved_periods (change);
CREATE TRIGGER stamp AFTER INSERT OR UPDATE ON unobserved_periods EXECUTE FUNCTION stamp_change('alarms');
