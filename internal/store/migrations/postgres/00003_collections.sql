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
