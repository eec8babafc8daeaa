-- +goose Up
-- max_age is how old the image can have been when it was received, in microseconds. It is 0 for a result from before
-- this migration.
ALTER TABLE results ADD COLUMN max_age INTEGER NOT NULL DEFAULT 0;

-- examined counts the parts that the search has found in the scope. It is NULL for a containment from before this
-- migration.
ALTER TABLE containments ADD COLUMN examined INTEGER;
