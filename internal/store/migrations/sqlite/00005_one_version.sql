-- +goose Up
-- The new schema version keeps Assay 0.4.0 from opening recipes and models that it would misread.

-- Proposals no longer exist. The version and the draft of one that was waiting stay, and can be released.
DROP TABLE learning_reports;
