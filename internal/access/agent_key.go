package access

// agentName is the name under which a node's own camera agent calls that node.
const agentName = "the node's camera agent"

// NewAgentKey returns a key with the role Camera for the node's own camera agent. The key exists only in this node's
// memory, so it is not listed, stored or shared with other nodes, and it ends when the node stops.
func (reg *Registry) NewAgentKey() string {
	key := newKey()
	reg.mu.Lock()
	defer reg.mu.Unlock()
	reg.byDigest[hashSecret(key)] = newKeyEntry(Key{Principal: Principal{Name: agentName, Role: Camera}})
	return key
}
