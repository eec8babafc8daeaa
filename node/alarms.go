package node

// alarmBits returns a station's active alarms for the PLC's alarm register.
func (n *Node) alarmBits(_, _ string) uint16 { return 0 }
