-- +goose Up
-- used_for is an inspection.ImageUse, and serial is inspection.TestItem.Serial (ADR 0136).
ALTER TABLE test_items ADD COLUMN used_for TEXT NOT NULL DEFAULT '';
ALTER TABLE test_items ADD COLUMN serial TEXT NOT NULL DEFAULT '';

-- score_key is replay.Request.ScoreKey. It is set only for the automatic test of a collection.
ALTER TABLE replays ADD COLUMN score_key TEXT NOT NULL DEFAULT '';

-- A row asks the nodes to add the recipe's next production frames to its collection.
CREATE TABLE collect_requests (
    recipe    TEXT PRIMARY KEY,
    remaining INTEGER NOT NULL,
    author    TEXT NOT NULL
);

-- camera_serial is inspection.Frame.CameraSerial (ADR 0140).
ALTER TABLE results ADD COLUMN camera_serial TEXT NOT NULL DEFAULT '';

-- cause is inspection.Judgement.Cause, as JSON. It is NULL for an image that was judged.
ALTER TABLE judgements ADD COLUMN cause TEXT;

-- frame_loss is the stats.FirstLoss of the run's frames, and loss is the reason under which stats_losses counts the
-- run (ADR 0142).
ALTER TABLE parts ADD COLUMN frame_loss TEXT NOT NULL DEFAULT '';
ALTER TABLE parts ADD COLUMN loss TEXT NOT NULL DEFAULT '';

-- The first runs that the first-pass yield lacks, by stats.Loss.
CREATE TABLE stats_losses (
    step    INTEGER NOT NULL,
    line    TEXT NOT NULL,
    station TEXT NOT NULL,
    recipe  TEXT NOT NULL,
    lot     TEXT NOT NULL,
    node    TEXT NOT NULL,
    reason  TEXT NOT NULL,
    lost    INTEGER NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, reason)
) WITHOUT ROWID;

-- A row says that a camera's light began to differ at the time `at`.
CREATE TABLE stats_lighting (
    step    INTEGER NOT NULL,
    line    TEXT NOT NULL,
    station TEXT NOT NULL,
    recipe  TEXT NOT NULL,
    lot     TEXT NOT NULL,
    node    TEXT NOT NULL,
    camera  TEXT NOT NULL,
    at      INTEGER NOT NULL,
    changes INTEGER NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, camera, at)
) WITHOUT ROWID;
