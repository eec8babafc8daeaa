-- +goose Up
-- The nodes of a cluster run one minor version. A node of 0.4.0 that was cut off during the upgrade reads this number
-- in each transaction, and stops using the database. The last migration must always set it to its own number.
UPDATE server SET oldest_version = 5;

-- Proposals no longer exist. The version and the draft of one that was waiting stay, and can be released.
DROP TABLE learning_reports;

-- These columns are stats.FreedFrames and stats.Parts.FreedBad (ADR 0183).
ALTER TABLE parts ADD COLUMN freed BIGINT NOT NULL DEFAULT 0;
ALTER TABLE stats_parts ADD COLUMN freed_bad BIGINT NOT NULL DEFAULT 0;

-- See stats.ClassCounts.
CREATE TABLE stats_classes (
    step    BIGINT NOT NULL,
    line    TEXT COLLATE "C" NOT NULL,
    station TEXT COLLATE "C" NOT NULL,
    recipe  TEXT COLLATE "C" NOT NULL,
    lot     TEXT COLLATE "C" NOT NULL,
    node    TEXT COLLATE "C" NOT NULL,
    tool    TEXT COLLATE "C" NOT NULL,
    view    TEXT COLLATE "C" NOT NULL,
    class   TEXT COLLATE "C" NOT NULL,
    regions BIGINT NOT NULL,
    images  BIGINT NOT NULL,
    updates BIGINT NOT NULL DEFAULT 0,
    band    BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (step, line, station, recipe, lot, node, tool, view, class, band)
) WITH (fillfactor = 70);
CREATE TRIGGER bands BEFORE UPDATE ON stats_classes FOR EACH ROW EXECUTE FUNCTION count_update();

-- The number of the class that an operator has given to a classifier's region, or 0.
ALTER TABLE dispositions ADD COLUMN class_number BIGINT NOT NULL DEFAULT 0;
