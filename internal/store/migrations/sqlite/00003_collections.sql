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
