-- +goose Up
-- What a consumer needs beside its cursor to resume. Only the package delivery reads the text.
ALTER TABLE consumers ADD COLUMN checkpoint TEXT COLLATE "C" NOT NULL DEFAULT '';

-- The last file of each lot or hour. The folder cannot say: its reader takes files away.
CREATE TABLE consumer_files (
    consumer TEXT COLLATE "C" NOT NULL,
    stem     TEXT COLLATE "C" NOT NULL, -- the file's name without number and extension
    number   BIGINT NOT NULL, -- from 1
    digest   TEXT COLLATE "C" NOT NULL, -- of its content
    PRIMARY KEY (consumer, stem)
);

-- +goose Down
SELECT 'this schema has no way back: restore the database from a backup';
