package inference

// BlockLoading acts as a model that is being loaded, until done is called.
func (e *Engine) BlockLoading() (done func()) {
	e.loadMu.Lock()
	return e.loadMu.Unlock
}
