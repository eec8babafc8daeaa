-- +goose Up
-- The timeline (inspection.Instant) at the last change, and the wall clock then. Until now the wall clock was the timeline.
ALTER TABLE changes ADD COLUMN instant INTEGER NOT NULL DEFAULT 0;
ALTER TABLE changes ADD COLUMN wall INTEGER NOT NULL DEFAULT 0;
UPDATE changes SET instant = max(coalesce((SELECT max(last) FROM parts), 0), coalesce((SELECT max(at) + max(count) FROM job_orders), 0));
UPDATE changes SET wall = instant;

-- Where the timeline jumped on the word of a wall clock, and by how much.
CREATE TABLE epochs (
    start  INTEGER PRIMARY KEY,
    gap_ns INTEGER NOT NULL
);

CREATE TABLE camera_clocks (
    line      TEXT    NOT NULL,
    station   TEXT    NOT NULL,
    camera    TEXT    NOT NULL,
    offset_ns INTEGER NOT NULL,
    PRIMARY KEY (line, station, camera)
) WITHOUT ROWID;

-- From when on the timeline the order is in force.
ALTER TABLE job_orders ADD COLUMN since INTEGER NOT NULL DEFAULT 0;
UPDATE job_orders SET since = count + (SELECT max(at) FROM job_orders e
    WHERE e.line = job_orders.line AND e.station = job_orders.station AND e.count <= job_orders.count);
CREATE INDEX job_orders_since ON job_orders (line, station, since);

ALTER TABLE restores ADD COLUMN instant INTEGER NOT NULL DEFAULT 0;

-- 1: the part had this image already, and does not count it again.
ALTER TABLE results ADD COLUMN duplicate INTEGER NOT NULL DEFAULT 0;

-- JSON of inspection.RunOrder.
ALTER TABLE parts ADD COLUMN run_order TEXT;
-- When on the timeline no more views are waited for.
ALTER TABLE parts ADD COLUMN deadline INTEGER NOT NULL DEFAULT 0;
-- n of a run that surely is a later measurement; 0: none is; -1: one that is not known.
ALTER TABLE parts ADD COLUMN superseded_by INTEGER NOT NULL DEFAULT 0;
ALTER TABLE parts ADD COLUMN serial_in_doubt INTEGER NOT NULL DEFAULT 0;
UPDATE parts SET deadline = until, superseded_by = -replaced, run_order = json_object('start', began, 'until', until, 'latest', last,
    'sources', json_array(json_object('e', first, 'r', first)));

CREATE INDEX parts_current ON parts (serial, line, station, superseded_by) WHERE serial <> '';
CREATE INDEX parts_in_doubt ON parts (deadline) WHERE serial_in_doubt = 1;
DROP INDEX parts_waiting;
CREATE INDEX parts_waiting ON parts (deadline) WHERE complete = 0 AND closed = 0;
-- Run ids are counters that begin anew, so one may name several runs of a serial.
DROP INDEX parts_run;
CREATE INDEX parts_run ON parts (run_id, serial, line, station) WHERE run_id <> '';

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
