-- +goose Up
-- The store that each other node had when it was last met. One that has another now has lost what was left to it.
CREATE TABLE stores (
    node TEXT PRIMARY KEY,
    id   TEXT NOT NULL
) WITHOUT ROWID;

-- The results that were left to another node with all evidence.
CREATE TABLE entrusted (
    node   TEXT    NOT NULL,
    result INTEGER NOT NULL REFERENCES results (n),
    PRIMARY KEY (node, result)
) WITHOUT ROWID;
INSERT INTO entrusted (node, result) SELECT keeper, n FROM results WHERE keeper <> '';

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
