-- +goose Up
-- The new schema version keeps Assay 0.4.0 from opening recipes and models that it would misread.

-- Proposals no longer exist. The version and the draft of one that was waiting stay, and can be released.
DROP TABLE learning_reports;

-- The number of the class that an operator has given to a classifier's region, or 0.
ALTER TABLE dispositions ADD COLUMN class_number INTEGER NOT NULL DEFAULT 0;
