package cluster

import (
	"sync"

	"google.golang.org/grpc"
)

// conns are the connections to other nodes, opened when they are first needed.
type conns struct {
	transport Transport

	mu   sync.Mutex
	open map[endpoint]*grpc.ClientConn
}

// to returns the connection to a member.
func (c *conns) to(o Member) (*grpc.ClientConn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if conn := c.open[o.endpoint()]; conn != nil {
		return conn, nil
	}
	conn, err := c.transport.Connect(o)
	if err != nil {
		return nil, err
	}
	if c.open == nil {
		c.open = map[endpoint]*grpc.ClientConn{}
	}
	c.open[o.endpoint()] = conn
	return conn, nil
}

// keepOnly closes the connections to those that are no members any more.
func (c *conns) keepOnly(members []Member) {
	there := map[endpoint]bool{}
	for _, o := range members {
		there[o.endpoint()] = true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for address, conn := range c.open {
		if !there[address] {
			delete(c.open, address)
			_ = conn.Close() // what was under way is asked again when the node is back
		}
	}
}
