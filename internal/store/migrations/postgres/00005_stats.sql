-- +goose Up
-- See ../sqlite. Free space in each page lets an update of a sum leave the index alone.

CREATE TABLE stats_parts (
    step         BIGINT NOT NULL,
    line         TEXT COLLATE "C" NOT NULL,
    station      TEXT COLLATE "C" NOT NULL,
    recipe       TEXT COLLATE "C" NOT NULL,
    lot          TEXT COLLATE "C" NOT NULL,
    node         TEXT COLLATE "C" NOT NULL,
    pass         BIGINT NOT NULL,
    review       BIGINT NOT NULL,
    fail         BIGINT NOT NULL,
    undetermined BIGINT NOT NULL,
    first_runs   BIGINT NOT NULL,
    first_pass   BIGINT NOT NULL,
    first_good   BIGINT NOT NULL,
    escaped      BIGINT NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node)
) WITH (fillfactor = 70);

CREATE TABLE stats_defects (
    step         BIGINT NOT NULL,
    line         TEXT COLLATE "C" NOT NULL,
    station      TEXT COLLATE "C" NOT NULL,
    recipe       TEXT COLLATE "C" NOT NULL,
    lot          TEXT COLLATE "C" NOT NULL,
    node         TEXT COLLATE "C" NOT NULL,
    class        TEXT COLLATE "C" NOT NULL,
    code         TEXT COLLATE "C" NOT NULL,
    undecided    BIGINT NOT NULL,
    false_calls  BIGINT NOT NULL,
    confirmed    BIGINT NOT NULL,
    missed       BIGINT NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, class, code)
) WITH (fillfactor = 70);

CREATE TABLE stats_locations (
    step         BIGINT NOT NULL,
    line         TEXT COLLATE "C" NOT NULL,
    station      TEXT COLLATE "C" NOT NULL,
    recipe       TEXT COLLATE "C" NOT NULL,
    lot          TEXT COLLATE "C" NOT NULL,
    node         TEXT COLLATE "C" NOT NULL,
    class        TEXT COLLATE "C" NOT NULL,
    view         TEXT COLLATE "C" NOT NULL,
    reference    TEXT COLLATE "C" NOT NULL,
    cell         BIGINT NOT NULL,
    undecided    BIGINT NOT NULL,
    false_calls  BIGINT NOT NULL,
    confirmed    BIGINT NOT NULL,
    missed       BIGINT NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, class, view, reference, cell)
) WITH (fillfactor = 70);

CREATE TABLE stats_answers (
    step         BIGINT NOT NULL,
    line         TEXT COLLATE "C" NOT NULL,
    station      TEXT COLLATE "C" NOT NULL,
    recipe       TEXT COLLATE "C" NOT NULL,
    lot          TEXT COLLATE "C" NOT NULL,
    node         TEXT COLLATE "C" NOT NULL,
    time_bin     BIGINT NOT NULL,
    budget_bin   BIGINT NOT NULL,
    answers      BIGINT NOT NULL,
    late         BIGINT NOT NULL,
    budget_us    BIGINT NOT NULL,
    PRIMARY KEY (step, line, station, recipe, lot, node, time_bin, budget_bin)
) WITH (fillfactor = 70);

-- Writers of running nodes lock changes before parts. The other order would deadlock with them.
LOCK TABLE changes;
ALTER TABLE parts ADD COLUMN overruled BIGINT NOT NULL DEFAULT 0;

ALTER TABLE changes ADD COLUMN uncounted BIGINT NOT NULL DEFAULT 0;
ALTER TABLE changes ADD COLUMN counted BIGINT NOT NULL DEFAULT 0;
UPDATE changes SET uncounted = revision, counted = revision;

-- +goose Down
SELECT 'this schema has no way back: restore the database from a backup';
