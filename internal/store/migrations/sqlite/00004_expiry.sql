-- +goose Up
-- These columns are inspection.JobOrder.Expiry and inspection.Frame.Expiry (ADR 0159).
ALTER TABLE job_orders ADD COLUMN expiry TEXT NOT NULL DEFAULT '';
ALTER TABLE results ADD COLUMN expiry TEXT NOT NULL DEFAULT '';
-- This column is inspection.Judgement.EjectOnly (ADR 0160).
ALTER TABLE judgements ADD COLUMN eject_only INTEGER NOT NULL DEFAULT 0;
