-- +goose Up
-- These columns are inspection.JobOrder.Expiry and inspection.Frame.Expiry (ADR 0159).
ALTER TABLE job_orders ADD COLUMN expiry TEXT NOT NULL DEFAULT '';
ALTER TABLE results ADD COLUMN expiry TEXT NOT NULL DEFAULT '';
