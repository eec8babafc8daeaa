-- +goose Up
-- taken orders the results of a station by capture time (ADR 0027). It is the latest instant on the timeline at which
-- the image can have been taken. It is 0 for a result from before this migration.
ALTER TABLE results ADD COLUMN taken INTEGER NOT NULL DEFAULT 0;
