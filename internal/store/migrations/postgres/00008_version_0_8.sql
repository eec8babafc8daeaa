-- +goose Up
-- No table changes. Assay 0.7 would ignore the device in a containment's scope and hold every part, so the new schema
-- version keeps it from using this database.
UPDATE server SET oldest_version = 8;
