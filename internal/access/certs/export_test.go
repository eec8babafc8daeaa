package certs

// Look does what Run does at each of its steps.
func (k *Manager) Look() { k.poll() }
