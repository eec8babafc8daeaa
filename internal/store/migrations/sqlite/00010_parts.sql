-- +goose Up
-- One row a run: one measurement of a part at one station. n is that of the result of the run's first frame, whose id is the
-- part's. A part that is as it was recorded has revision = n, so that the table itself is in the order of the changes, as
-- results is.
CREATE TABLE parts (
    n               INTEGER PRIMARY KEY,
    line            TEXT    NOT NULL,
    station         TEXT    NOT NULL,
    serial          TEXT    NOT NULL,
    run_id          TEXT    NOT NULL,
    run             INTEGER NOT NULL,
    lot             TEXT    NOT NULL,
    work_order      TEXT    NOT NULL,
    product         TEXT    NOT NULL,
    recipe          TEXT    NOT NULL,
    recipe_revision INTEGER NOT NULL,
    other_recipe    TEXT    NOT NULL,
    verdict         TEXT    NOT NULL CHECK (verdict = 'PASS' OR verdict = 'FAIL' OR verdict = 'REVIEW' OR verdict = 'UNDETERMINED'),
    complete        INTEGER NOT NULL CHECK (complete = 0 OR complete = 1),
    closed          INTEGER NOT NULL CHECK (closed = 0 OR closed = 1),
    replaced        INTEGER NOT NULL CHECK (replaced = 0 OR replaced = 1),
    asked           TEXT, -- JSON: the views that make it complete
    views           TEXT    NOT NULL, -- JSON: how many frames of each view have which verdict
    began           INTEGER NOT NULL, -- receipt of the run's first frame; it never changes, so that pages stay in order
    first           INTEGER NOT NULL, -- the earliest and the latest receipt of its frames
    last            INTEGER NOT NULL,
    until           INTEGER NOT NULL,
    revision        INTEGER NOT NULL,
    event           INTEGER NOT NULL, -- the revision under which others are told of it; 0: not yet
    CHECK (verdict <> 'PASS' OR complete = 1)
);
CREATE INDEX parts_serial ON parts (serial, line, station, began) WHERE serial <> '';
CREATE UNIQUE INDEX parts_run ON parts (run_id, serial, line, station) WHERE run_id <> '';
CREATE INDEX parts_verdict ON parts (verdict, began);
CREATE INDEX parts_lot ON parts (lot, began) WHERE lot <> '';
CREATE INDEX parts_work_order ON parts (work_order, began) WHERE work_order <> '';
CREATE INDEX parts_waiting ON parts (until) WHERE complete = 0 AND closed = 0;
CREATE UNIQUE INDEX parts_changed ON parts (revision) WHERE revision <> n;
CREATE UNIQUE INDEX parts_told ON parts (event) WHERE event > n;

-- The part that a frame belongs to; 0: none.
ALTER TABLE results ADD COLUMN part INTEGER NOT NULL DEFAULT 0;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
