-- +goose Up
-- The node that holds an image's file. It is empty here; the columns let both engines run the same statements.
ALTER TABLE results ADD COLUMN image_node TEXT NOT NULL DEFAULT '';

ALTER TABLE tallies RENAME TO old_tallies;
CREATE TABLE tallies (
    image_node  TEXT    NOT NULL,
    simulated   INTEGER NOT NULL,
    verdict     TEXT    NOT NULL,
    image_state TEXT    NOT NULL,
    results     INTEGER NOT NULL,
    bytes       INTEGER NOT NULL,
    PRIMARY KEY (image_node, simulated, verdict, image_state)
) WITHOUT ROWID;
INSERT INTO tallies SELECT '', simulated, verdict, image_state, results, bytes FROM old_tallies;
DROP TABLE old_tallies;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
