-- +goose Up
-- A history is a stretch of revisions, from its first one to the first one of the next. A cursor names the history of its
-- revision, so a revision that is given out again after a restore is not taken for the lost one.
CREATE TABLE histories (
    first_revision BIGINT PRIMARY KEY,
    id             TEXT   NOT NULL
);
INSERT INTO histories (first_revision, id) VALUES (1, ''); -- cursors of earlier versions are bare numbers

-- What was recorded after revision may be lost.
CREATE TABLE restores (
    revision BIGINT PRIMARY KEY,
    at       BIGINT NOT NULL,
    evidence TEXT   NOT NULL -- how it was noticed
);

-- An admin lets runs from before a restore count again.
CREATE TABLE releases (
    restore_revision BIGINT NOT NULL REFERENCES restores (revision),
    serial           TEXT   NOT NULL, -- empty: all parts
    author           TEXT   NOT NULL,
    reason           TEXT   NOT NULL,
    at               BIGINT NOT NULL,
    PRIMARY KEY (restore_revision, serial)
);

-- The file that held this database at the last start. A copy is another file.
CREATE TABLE database_file (
    one     INTEGER PRIMARY KEY CHECK (one = 1),
    file_id TEXT    NOT NULL, -- empty: not known
    starts  BIGINT  NOT NULL
);
INSERT INTO database_file (one, file_id, starts) VALUES (1, '', 0);

-- The store's own time, by which images age: after elapsed microseconds of it, the last revision was this one.
CREATE TABLE age_checkpoints (
    node     TEXT   NOT NULL, -- as results.image_node
    elapsed  BIGINT NOT NULL,
    wall     BIGINT NOT NULL,
    revision BIGINT NOT NULL,
    PRIMARY KEY (node, elapsed)
);

-- The oldest image is the one that was recorded first, whatever the clock said.
DROP INDEX results_kept;
CREATE INDEX results_kept ON results (shed_rank, n) WHERE image_state = 'kept';

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
