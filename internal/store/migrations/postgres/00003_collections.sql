-- +goose Up
-- See ../sqlite.
ALTER TABLE test_items ADD COLUMN used_for TEXT COLLATE "C" NOT NULL DEFAULT '';
ALTER TABLE test_items ADD COLUMN serial TEXT COLLATE "C" NOT NULL DEFAULT '';

ALTER TABLE replays ADD COLUMN score_key TEXT COLLATE "C" NOT NULL DEFAULT '';

CREATE TABLE collect_requests (
    recipe    TEXT COLLATE "C" PRIMARY KEY,
    remaining BIGINT NOT NULL,
    author    TEXT COLLATE "C" NOT NULL
);
CREATE TRIGGER stamp AFTER INSERT OR UPDATE OR DELETE ON collect_requests EXECUTE FUNCTION stamp_change('collect_requests');

ALTER TABLE results ADD COLUMN camera_serial TEXT COLLATE "C" NOT NULL DEFAULT '';

ALTER TABLE judgements ADD COLUMN cause TEXT COLLATE "C";

ALTER TABLE parts ADD COLUMN frame_loss TEXT COLLATE "C" NOT NULL DEFAULT '';
ALTER TABLE parts ADD COLUMN loss TEXT COLLATE "C" NOT NULL DEFAULT '';

CREATE TABLE stats_losses (
    step    BIGINT NOT NULL,
    line    TEXT COLLATE "C" NOT NULL,
    station TEXT COLLATE "C" NOT NULL,
    recipe  TEXT COLLATE "C" NOT NULL,
    lot     TEXT COLLATE "C" NOT NULL,
    node    TEXT COLLATE "C" NOT NULL,
    reason  TEXT COLLATE "C" NOT NULL,
    lost    BIGINT NOT NULL,
    updates BIGINT NOT NULL DEFAULT 0,
    band    BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (step, line, station, recipe, lot, node, reason, band)
) WITH (fillfactor = 70);
CREATE TRIGGER bands BEFORE UPDATE ON stats_losses FOR EACH ROW EXECUTE FUNCTION count_update();

CREATE TABLE stats_lighting (
    step    BIGINT NOT NULL,
    line    TEXT COLLATE "C" NOT NULL,
    station TEXT COLLATE "C" NOT NULL,
    recipe  TEXT COLLATE "C" NOT NULL,
    lot     TEXT COLLATE "C" NOT NULL,
    node    TEXT COLLATE "C" NOT NULL,
    camera  TEXT COLLATE "C" NOT NULL,
    at      BIGINT NOT NULL,
    changes BIGINT NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, camera, at)
);
