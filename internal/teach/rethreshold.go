package teach

import "errors"

// Rethreshold is not implemented yet: the commit that brings the classifier replaces this file.
func (m *Model) Rethreshold(float64) error { return errors.ErrUnsupported }
