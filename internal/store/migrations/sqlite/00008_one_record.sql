-- +goose Up
-- Several nodes of a cluster may have recorded one frame, and one of them lists it. keeper is its name; empty: this node. What is
-- kept elsewhere is in no list, watch or sum here, but its image is a file of this node still. tried counts the nodes that had the
-- frame before.
ALTER TABLE results ADD COLUMN keeper TEXT NOT NULL DEFAULT '';
ALTER TABLE results ADD COLUMN tried INTEGER NOT NULL DEFAULT 0;

-- Which nodes have still to hear that this one lists a frame.
CREATE TABLE claims (
    node   TEXT    NOT NULL,
    result INTEGER NOT NULL REFERENCES results (n),
    PRIMARY KEY (node, result)
) WITHOUT ROWID;
CREATE INDEX claims_result ON claims (result);

-- The results whose keeper has not got all evidence.
CREATE TABLE handovers (
    result INTEGER PRIMARY KEY REFERENCES results (n)
);

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
