-- +goose Up
-- Who is told of parts, and how far each is: it has heard of all events (parts.event) up to its cursor.
CREATE TABLE consumers (
    name          TEXT    PRIMARY KEY,
    cursor        INTEGER NOT NULL,
    failing_since INTEGER, -- NULL: it takes what it is sent
    last_error    TEXT    NOT NULL
) WITHOUT ROWID;

-- What a consumer refused to take, in its own words.
CREATE TABLE set_aside (
    consumer TEXT    NOT NULL,
    part     TEXT    NOT NULL, -- its id
    revision INTEGER NOT NULL,
    error    TEXT    NOT NULL,
    at       INTEGER NOT NULL,
    PRIMARY KEY (consumer, part, revision)
) WITHOUT ROWID;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
