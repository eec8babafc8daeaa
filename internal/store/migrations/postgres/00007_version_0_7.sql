-- +goose Up
-- max_age is how old the image can have been when it was received, in microseconds. It is 0 for a result from before
-- this migration.
ALTER TABLE results ADD COLUMN max_age BIGINT NOT NULL DEFAULT 0;

-- examined counts the parts that the search has found in the scope. It is NULL for a containment from before this
-- migration.
ALTER TABLE containments ADD COLUMN examined BIGINT;

-- A node of 0.6.0 would let parts pass that this version refuses, so such a node must stop using the database.
UPDATE server SET oldest_version = 7;
