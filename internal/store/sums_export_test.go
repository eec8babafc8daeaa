package store

import "context"

// ExecForTest runs statements in one transaction.
func (s *Store) ExecForTest(ctx context.Context, statements ...string) error {
	return s.w.transact(ctx, func(t *tx) error {
		t.revision = 0 // they may change it
		for _, statement := range statements {
			if _, err := t.exec(statement); err != nil {
				return err
			}
		}
		return nil
	})
}

// ColumnsForTest returns the columns of a table that can be written.
func (s *Store) ColumnsForTest(ctx context.Context, table string) ([]string, error) {
	query := "SELECT name FROM pragma_table_info(?1)"
	if s.cfg.shared() {
		query = `SELECT column_name::text FROM information_schema.columns
			WHERE table_schema = current_schema AND table_name::text = ?1 AND is_generated = 'NEVER'`
	}
	return readAll(ctx, s.queryPool.db, scanValue[string], query, table)
}
