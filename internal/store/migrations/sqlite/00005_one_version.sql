-- +goose Up
-- The new schema version keeps Assay 0.4.0 from opening recipes and models that it would misread.

-- Proposals no longer exist. The version and the draft of one that was waiting stay, and can be released.
DROP TABLE learning_reports;

-- These columns are stats.FreedFrames and stats.Parts.FreedBad (ADR 0183).
ALTER TABLE parts ADD COLUMN freed INTEGER NOT NULL DEFAULT 0;
ALTER TABLE stats_parts ADD COLUMN freed_bad INTEGER NOT NULL DEFAULT 0;

-- See stats.ClassCounts.
CREATE TABLE stats_classes (
    step    INTEGER NOT NULL,
    line    TEXT NOT NULL,
    station TEXT NOT NULL,
    recipe  TEXT NOT NULL,
    lot     TEXT NOT NULL,
    node    TEXT NOT NULL,
    tool    TEXT NOT NULL,
    view    TEXT NOT NULL,
    class   TEXT NOT NULL,
    regions INTEGER NOT NULL,
    images  INTEGER NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, tool, view, class)
) WITHOUT ROWID;

-- The number of the class that an operator has given to a classifier's region, or 0.
ALTER TABLE dispositions ADD COLUMN class_number INTEGER NOT NULL DEFAULT 0;
