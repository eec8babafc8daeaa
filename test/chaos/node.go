package chaos

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"os"
	"syscall"
	"time"

	"github.com/assay-vision/assay/test/testbed"
)

// modbusPort is the port offset at which a node accepts Modbus connections from the simulated PLC.
const modbusPort = testbed.SparePort

// node is a testbed node whose packets can be dropped and whose wall clock can be skewed.
type node struct {
	*testbed.Node
	host
	plant *plant
	skew  time.Duration
}

func nodeAddress(index int) (host string, firstPort int) { return "127.0.0.1", 7100 + 10*index }

// adopt prepares a testbed node for chaos scenarios, and must be called before the node first starts. The node's first
// port number doubles as its firewall mark, so that packet filter rules can select its traffic.
func (p *plant) adopt(added *testbed.Node) *node {
	mark := added.FirstPort
	ports := fmt.Sprint(mark, "-", mark+testbed.PortCount-1)
	n := &node{Node: added, host: host{added.Name, mark, ports}, plant: p}
	n.Settings = append(n.beltSettings(), "recipes.dir="+p.recipes())
	n.Env = []string{"ASSAY_OMIT_RULE=" + p.scenario.omit, "ASSAY_CLOCK_FILE=" + n.Path(".clock")}
	// Linux shares the cores equally between sessions (autogroup), and each PostgreSQL backend starts one. Without a
	// session of its own, a node that holds the write lock would get a fraction of the time of any one query.
	n.Attributes = &syscall.SysProcAttr{Setsid: true, Credential: &syscall.Credential{Gid: uint32(mark)}}
	n.setClock(0)
	return n
}

// awaitReady waits until the node is ready and its clock shows the configured skew.
func (n *node) awaitReady() {
	n.plant.await(fmt.Sprintf("node %s to be ready with a clock that is off by %v", n.name, n.skew), func() bool {
		r := n.get("/readyz", time.Second)
		date, err := http.ParseTime(r.date)
		return r.status == http.StatusOK && err == nil && (time.Until(date)-n.skew).Abs() < time.Minute
	})
}

func (n *node) start() {
	n.Launch()
	n.awaitReady()
}

// setClock offsets the node's wall clock from the real time by skew. It works on both running and stopped nodes.
// testdata/clock.go applies the offset.
func (n *node) setClock(skew time.Duration) {
	n.skew = skew
	f, err := os.OpenFile(n.Path(".clock"), os.O_WRONLY|os.O_CREATE, 0o600)
	n.plant.must(err)
	n.plant.must(errors.Join(binary.Write(f, binary.NativeEndian, int64(skew.Seconds())), f.Close()))
}

// logged reports whether any node has logged text. Scenarios use it to check that their fault took effect.
func (p *plant) logged(text string) bool {
	for _, n := range p.nodes {
		log, err := os.ReadFile(n.Path(".log"))
		if p.must(err); bytes.Contains(log, []byte(text)) {
			return true
		}
	}
	return false
}
