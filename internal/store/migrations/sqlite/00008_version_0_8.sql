-- +goose Up
-- Assay 0.7 would ignore the device in a containment's scope and hold every part, so the new schema version keeps it
-- from using this database.

-- When each live camera that runs freely was last heard from. Both times are on the store's monotonic clock.
CREATE TABLE camera_sessions (
    line        TEXT    NOT NULL,
    station     TEXT    NOT NULL,
    camera      TEXT    NOT NULL,
    session     TEXT    NOT NULL,
    seen        INTEGER NOT NULL,
    seen_before INTEGER NOT NULL, -- in the session before, or 0
    PRIMARY KEY (line, station, camera)
) WITHOUT ROWID;
