package certs

// Poll runs one iteration of Run.
func (m *Manager) Poll() { m.poll() }
