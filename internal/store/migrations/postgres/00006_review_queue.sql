-- +goose Up
-- The shared review queue; see ADR 0051.
-- inspection.IsHeld
ALTER TABLE results ADD COLUMN held BIGINT NOT NULL DEFAULT 0;
-- it would be open, but its run is superseded
ALTER TABLE results ADD COLUMN superseded BIGINT NOT NULL DEFAULT 0;
ALTER TABLE dispositions ADD COLUMN bulk TEXT COLLATE "C" NOT NULL DEFAULT '';

UPDATE results SET open = 0, superseded = 1
WHERE open = 1 AND EXISTS (SELECT 1 FROM parts p WHERE p.n = results.part AND p.superseded_by <> 0 AND p.serial_in_doubt = 0);

-- The last whole-frame disposition that is active. A withdrawal may itself be withdrawn.
UPDATE results SET held = 1
WHERE n IN (SELECT result FROM dispositions WHERE kind = 'inconclusive') AND 'inconclusive' = (
    SELECT d.kind FROM dispositions d
    WHERE d.result = results.n AND d.kind IN ('inconclusive', 'judged_good', 'judged_bad') AND NOT EXISTS (
        SELECT 1 FROM dispositions w WHERE w.result = d.result AND w.withdraws = d.id AND NOT EXISTS (
            SELECT 1 FROM dispositions x WHERE x.result = w.result AND x.withdraws = w.id))
    ORDER BY d.n DESC LIMIT 1);

CREATE INDEX results_held ON results (simulated, received, n) WHERE held = 1;
CREATE INDEX results_reviewed ON results (simulated, received, n) WHERE reviewed = 1;
CREATE INDEX dispositions_bulk ON dispositions (bulk) WHERE bulk <> '';

-- One row for each result that somebody has open. Each new claim deletes the expired ones.
CREATE TABLE review_claims (
    id       TEXT COLLATE "C" PRIMARY KEY, -- of the result
    part     BIGINT NOT NULL, -- n of its part, or its own
    line     TEXT COLLATE "C" NOT NULL,
    operator TEXT COLLATE "C" NOT NULL,
    client   TEXT COLLATE "C" NOT NULL,
    expires  BIGINT NOT NULL -- on the timeline
);

-- +goose Down
SELECT 'this schema has no way back: restore the database from a backup';
