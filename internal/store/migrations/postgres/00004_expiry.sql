-- +goose Up
-- See ../sqlite.
ALTER TABLE job_orders ADD COLUMN expiry TEXT COLLATE "C" NOT NULL DEFAULT '';
ALTER TABLE results ADD COLUMN expiry TEXT COLLATE "C" NOT NULL DEFAULT '';
