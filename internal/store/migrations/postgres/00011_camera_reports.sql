-- +goose Up
-- 1: the order named no recipe, and has that of the order before it.
ALTER TABLE job_orders ADD COLUMN recipe_kept BIGINT NOT NULL DEFAULT 0;
-- What the camera says of itself, as JSON: its recipe, its view, and why it cannot take images.
ALTER TABLE registrations ADD COLUMN report TEXT COLLATE "C" NOT NULL DEFAULT '{}';
