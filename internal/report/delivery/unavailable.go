package delivery

import "context"

// Unavailable stands for a destination that this node cannot serve, as when it lacks a secret file. Its events wait,
// and another node may deliver them. While none does, it counts as failing.
type Unavailable struct {
	Subscription
	Reason error // for the status, with the remedy
}

func (u Unavailable) open(Node, Store) (receiver, error) {
	return receiver{
		Subscription: u.Subscription,
		kind:         "consumer",
		obstacle:     func(context.Context) error { return u.Reason },
	}, nil
}
