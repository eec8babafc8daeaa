-- +goose Up
-- What a consumer needs beside its cursor to resume. Only the package delivery reads the text.
ALTER TABLE consumers ADD COLUMN checkpoint TEXT NOT NULL DEFAULT '';

-- The last file of each lot or hour. The folder cannot say: its reader takes files away.
CREATE TABLE consumer_files (
    consumer TEXT    NOT NULL,
    stem     TEXT    NOT NULL, -- the file's name without number and extension
    number   INTEGER NOT NULL, -- from 1
    digest   TEXT    NOT NULL, -- of its content
    PRIMARY KEY (consumer, stem)
) WITHOUT ROWID;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
