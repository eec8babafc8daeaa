-- +goose Up
-- No table changes. But a node of 0.5.0 answers unary calls without a lease, which the interlock no longer allows for,
-- so such a node must stop using the database.
UPDATE server SET oldest_version = 6;
