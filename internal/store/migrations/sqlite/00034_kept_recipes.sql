-- +goose Up
-- 1: the order named no recipe, and has that of the order before it.
ALTER TABLE job_orders ADD COLUMN recipe_kept INTEGER NOT NULL DEFAULT 0;
