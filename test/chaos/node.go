package chaos

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"
)

// A node's ports, counted from its mark.
const (
	grpcPort = iota
	httpPort
	modbusPort
	gossipPort // the last one
)

// node is an assayd process with its disk and clock.
type node struct {
	host
	plant   *plant
	process *os.Process
	ending  atomic.Bool // on purpose
	ended   chan struct{}
	skew    time.Duration
	env     []string // further variables of the process

	settings []string // of this node only, as for --set
}

func (n *node) addr(port int) string { return fmt.Sprint("127.0.0.1:", n.mark+port) }

func (n *node) path(suffix string) string {
	return filepath.Join(n.plant.Dir, n.name+suffix)
}

func (n *node) dataDir() string { return n.path("-data") }

// launch starts the process and does not wait for it.
func (n *node) launch() {
	p := n.plant
	p.log.Info("start", "node", n.name)
	n.setClock(n.skew)
	cmd := exec.Command(p.Assayd)
	for _, setting := range []string{
		"node.name=" + n.name, "node.data_dir=" + n.dataDir(), "models.dir=" + p.Models, "recipes.dir=" + p.recipes(),
		"listen.grpc=" + n.addr(grpcPort), "listen.http=" + n.addr(httpPort), "listen.cluster=" + n.addr(gossipPort),
		"cluster.local_ca_file=" + filepath.Join(p.Dir, "local-ca.pem"),
		"record.url=" + p.url, "record.password_file=" + p.primary.PasswordFile(),
		"inference.threads=1", "inference.measure=0", "parts.max_runs=0", "images.min_free=0",
	} {
		cmd.Args = append(cmd.Args, "--set", setting)
	}
	for _, setting := range append(n.beltSettings(), n.settings...) {
		cmd.Args = append(cmd.Args, "--set", setting)
	}
	log, err := os.OpenFile(n.path(".log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	p.must(err)
	defer log.Close()
	cmd.Stderr = log
	cmd.Env = append(os.Environ(), "ASSAY_OMIT_RULE="+p.scenario.omit, "ASSAY_CLOCK_FILE="+n.path(".clock"))
	cmd.Env = append(cmd.Env, n.env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Gid: uint32(n.mark)}}
	p.must(cmd.Start())
	n.process = cmd.Process
	n.ended = make(chan struct{})
	n.ending.Store(false)
	go func() {
		defer close(n.ended)
		if err := cmd.Wait(); !n.ending.Load() {
			p.must(errors.Join(fmt.Errorf("node %s ended by itself", n.name), err))
		}
	}()
}

// awaitReady also checks that the node's clock is what the scenario made it.
func (n *node) awaitReady() {
	n.plant.await(fmt.Sprintf("node %s to be ready with a clock that is off by %v", n.name, n.skew), func() bool {
		r := n.get("/readyz", time.Second)
		date, err := http.ParseTime(r.date)
		return r.status == http.StatusOK && err == nil && (time.Until(date)-n.skew).Abs() < time.Minute
	})
}

func (n *node) start() {
	n.launch()
	n.awaitReady()
}

func (n *node) signal(s syscall.Signal) {
	n.plant.log.Info("FAULT: signal", "node", n.name, "signal", s)
	n.plant.must(n.process.Signal(s))
}

func (n *node) kill() {
	n.ending.Store(true)
	n.signal(syscall.SIGKILL)
	<-n.ended
}

// setClock steps the node's wall clock, whether it runs or not. See testdata/clock.go.
func (n *node) setClock(skew time.Duration) {
	n.skew = skew
	f, err := os.OpenFile(n.path(".clock"), os.O_WRONLY|os.O_CREATE, 0o600)
	n.plant.must(err)
	n.plant.must(errors.Join(binary.Write(f, binary.NativeEndian, int64(skew.Seconds())), f.Close()))
}

// fillDisk takes all free space of a small disk.
func (n *node) fillDisk() {
	f, err := os.OpenFile(n.filler(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	n.plant.must(err)
	defer f.Close()
	for block := make([]byte, 1<<16); err == nil; {
		_, err = f.Write(block)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		n.plant.must(err)
	}
}

func (n *node) filler() string { return filepath.Join(n.dataDir(), "filler") }

// logged reports whether a node has logged a text. Scenarios check by it that their fault took effect.
func (p *plant) logged(text string) bool {
	for _, n := range p.nodes {
		log, err := os.ReadFile(n.path(".log"))
		if p.must(err); bytes.Contains(log, []byte(text)) {
			return true
		}
	}
	return false
}
