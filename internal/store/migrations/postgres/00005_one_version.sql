-- +goose Up
-- The nodes of a cluster run one minor version. A node of 0.4.0 that was cut off during the upgrade reads this number
-- in each transaction, and stops using the database. The last migration must always set it to its own number.
UPDATE server SET oldest_version = 5;

-- Proposals no longer exist. The version and the draft of one that was waiting stay, and can be released.
DROP TABLE learning_reports;

-- The number of the class that an operator has given to a classifier's region, or 0.
ALTER TABLE dispositions ADD COLUMN class_number BIGINT NOT NULL DEFAULT 0;
