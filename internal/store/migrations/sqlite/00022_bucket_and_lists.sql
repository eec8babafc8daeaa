-- +goose Up
-- Images that belong in images.bucket. result and received are 0 once retention has deleted the result.
CREATE TABLE bucket_images (
    id       TEXT PRIMARY KEY,
    result   INTEGER NOT NULL,
    received INTEGER NOT NULL,
    object   TEXT    NOT NULL,
    uploaded INTEGER NOT NULL DEFAULT 0
);
CREATE INDEX bucket_images_result ON bucket_images (result);
CREATE INDEX bucket_images_queued ON bucket_images (result) WHERE uploaded = 0;

-- The changes of parts up to this revision have been looked through for such images.
CREATE TABLE bucket_cursor (
    one      INTEGER PRIMARY KEY CHECK (one = 1),
    revision INTEGER NOT NULL
);
INSERT INTO bucket_cursor (one, revision) VALUES (1, 0);

-- See list_groups.go. run > 0 holds for every part. Only lists say so, which keeps PostgreSQL from searching a serial
-- among all parts of its station.
CREATE INDEX results_recipe ON results (recipe, product, received);
CREATE INDEX parts_recipe ON parts (recipe, product, began) WHERE run > 0;
CREATE INDEX parts_station ON parts (line, station, began) WHERE run > 0;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
