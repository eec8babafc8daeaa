-- +goose Up
-- Assay 0.7 would ignore the device in a containment's scope and hold every part, so the new schema version keeps it
-- from using this database.
UPDATE server SET oldest_version = 8;

-- When each live camera that runs freely was last heard from. Both times are on the store's monotonic clock.
CREATE TABLE camera_sessions (
    line        TEXT COLLATE "C" NOT NULL,
    station     TEXT COLLATE "C" NOT NULL,
    camera      TEXT COLLATE "C" NOT NULL,
    session     TEXT COLLATE "C" NOT NULL,
    seen        BIGINT NOT NULL,
    seen_before BIGINT NOT NULL, -- in the session before, or 0
    PRIMARY KEY (line, station, camera)
);
