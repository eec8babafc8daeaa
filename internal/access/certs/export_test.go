package certs

// Poll does what Run does at each of its steps.
func (m *Manager) Poll() { m.poll() }
