-- +goose Up
-- Sums for each quarter hour (ADR 0052). step is its start in Unix seconds. node made the change, so one node's row
-- may be negative.

-- See stats.Parts.
CREATE TABLE stats_parts (
    step         INTEGER NOT NULL,
    line         TEXT NOT NULL,
    station      TEXT NOT NULL,
    recipe       TEXT NOT NULL,
    lot          TEXT NOT NULL,
    node         TEXT NOT NULL,
    pass         INTEGER NOT NULL,
    review       INTEGER NOT NULL,
    fail         INTEGER NOT NULL,
    undetermined INTEGER NOT NULL,
    first_runs   INTEGER NOT NULL,
    first_pass   INTEGER NOT NULL,
    first_good   INTEGER NOT NULL,
    escaped      INTEGER NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node)
) WITHOUT ROWID;

-- See stats.Outcomes.
CREATE TABLE stats_defects (
    step         INTEGER NOT NULL,
    line         TEXT NOT NULL,
    station      TEXT NOT NULL,
    recipe       TEXT NOT NULL,
    lot          TEXT NOT NULL,
    node         TEXT NOT NULL,
    class        TEXT NOT NULL,
    code         TEXT NOT NULL,
    undecided    INTEGER NOT NULL,
    false_calls  INTEGER NOT NULL,
    confirmed    INTEGER NOT NULL,
    missed       INTEGER NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, class, code)
) WITHOUT ROWID;

-- The same by stats.Defect.Cell.
CREATE TABLE stats_locations (
    step         INTEGER NOT NULL,
    line         TEXT NOT NULL,
    station      TEXT NOT NULL,
    recipe       TEXT NOT NULL,
    lot          TEXT NOT NULL,
    node         TEXT NOT NULL,
    class        TEXT NOT NULL,
    view         TEXT NOT NULL,
    reference    TEXT NOT NULL,
    cell         INTEGER NOT NULL,
    undecided    INTEGER NOT NULL,
    false_calls  INTEGER NOT NULL,
    confirmed    INTEGER NOT NULL,
    missed       INTEGER NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, class, view, reference, cell)
) WITHOUT ROWID;

-- See stats.AnswerBin. It is measured after the commit, so it cannot be recounted.
CREATE TABLE stats_answers (
    step         INTEGER NOT NULL,
    line         TEXT NOT NULL,
    station      TEXT NOT NULL,
    recipe       TEXT NOT NULL,
    lot          TEXT NOT NULL,
    node         TEXT NOT NULL,
    time_bin     INTEGER NOT NULL,
    budget_bin   INTEGER NOT NULL,
    answers      INTEGER NOT NULL,
    late         INTEGER NOT NULL,
    budget_us    INTEGER NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, time_bin, budget_bin)
) WITHOUT ROWID;

-- The sum of stats.Overruled over the part's frames.
ALTER TABLE parts ADD COLUMN overruled INTEGER NOT NULL DEFAULT 0;

-- Results and parts up to the number uncounted are not in the sums yet. counted is the last revision of a program that
-- keeps the sums.
ALTER TABLE changes ADD COLUMN uncounted INTEGER NOT NULL DEFAULT 0;
ALTER TABLE changes ADD COLUMN counted INTEGER NOT NULL DEFAULT 0;
UPDATE changes SET uncounted = revision, counted = revision;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
