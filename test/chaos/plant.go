package chaos

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/sim/pgserver"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/test/testbed"
)

// waitTimeout is the timeout for waits whose duration is not itself under test.
const waitTimeout = time.Minute

// Config contains the paths that a scenario needs.
type Config struct {
	Assayd string // Assayd is the path of the assayd binary that scripts/chaos.sh builds.
	Models string // Models is the path of a model repository that contains the model "tiny".
	Dir    string // an empty directory for data and logs
}

// plant contains the nodes, database and simulated clients of one scenario. Instead of returning errors, its methods
// abort the scenario, as t.Fatal aborts a test.
type plant struct {
	*testbed.Testbed
	scenario scenario
	ctx      context.Context
	end      context.CancelCauseFunc
	log      *slog.Logger
	client   *http.Client

	replica *pgserver.Server
	db      host // db identifies the original primary database in packet filter rules.
	nodes   []*node
	spares  []*node // spares are further nodes, which no camera is configured to use.
	a, b, c *node
	line    *line
	mes     mes
	changes recipeChanges
	ledger  *ledger
	// hasCaller is true if the line also has the station `caller`.
	hasCaller bool
}

var errFinished = errors.New("the scenario is finished")

// Run runs the named scenario, and reports any error in Row.Error. Scenarios lists the valid names.
// The calling process must run as root, and be process 1 in new PID, mount and network namespaces. It must exit
// afterwards, because Run relies on the exit to remove all processes, mounts and packet filters.
func Run(ctx context.Context, cfg Config, name string, log *slog.Logger) Row {
	i := slices.Index(Scenarios(), name)
	if i < 0 || os.Getpid() != 1 {
		return Row{Scenario: name, Error: "this is no scenario, or it has no namespaces of its own: run `make chaos`"}
	}
	p := &plant{
		scenario: scenarios[i],
		log:      log,
		ledger:   newLedger(),
		mes:      mes{parts: map[string]*assayv1.Part{}},
	}
	p.client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8}}
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	p.ctx = ctx
	p.end = end
	p.Testbed = testbed.New(ctx, testbed.Config{
		Assayd:  cfg.Assayd,
		Models:  cfg.Models,
		Dir:     cfg.Dir,
		Address: nodeAddress,
		Log:     log,
		Fail:    p.must,
	})
	audited := make(chan Row, 1)
	go func() {
		p.start()
		p.scenario.run(p)
		audited <- p.finish()
		p.CheckLogs()
		p.end(errFinished)
	}()
	control := p.scenario.omit != ""
	for syncutil.Sleep(ctx, 100*time.Millisecond) {
		if control && p.ledger.counts().FalseYes > 0 {
			p.end(errFinished)
		}
	}
	row := p.ledger.counts()
	if err := context.Cause(ctx); !errors.Is(err, errFinished) {
		row.Error = err.Error()
	} else if !control {
		row = <-audited
	}
	row.Scenario = name
	row.Control = control
	return row
}

func (p *plant) start() {
	for _, n := range p.Nodes {
		p.nodes = append(p.nodes, p.adopt(n))
	}
	p.a = p.nodes[0]
	p.b = p.nodes[1]
	p.c = p.nodes[2]
	p.startNetwork()
	// Mount a private /dev/shm, because PostgreSQL leaves files there when it is killed.
	p.command("mount", "-t", "tmpfs", "shm", "/dev/shm")
	p.writeRecipes()
	p.CreateDatabase()
	p.db = databaseHost("database", p.Database)
	if p.scenario.prepare != nil {
		p.scenario.prepare(p)
	}
	for _, n := range p.nodes {
		n.Launch()
	}
	for _, n := range p.nodes {
		n.awaitReady()
	}
	// Joining costs a TLS handshake for each pair of nodes. In a plant, that work is spread over as many PCs, but here
	// it would take the cores from the line's first frames.
	for _, n := range p.spares {
		n.awaitMembers(len(p.nodes) + len(p.spares))
	}
	for _, n := range p.nodes {
		go n.pollInterlock(p.scenario.interval(30*time.Millisecond), p.ledger.pickRejected)
		go n.pollInterlock(15*time.Millisecond, p.ledger.pickWaiting)
		go n.recordRepairs()
	}
	go p.follow()
	go p.changeRecipes()
	p.startLine()
	p.expectYes(3)
}

func (p *plant) recipes() string { return filepath.Join(p.Dir, "recipes") }

// recipeText returns the recipe for a station with the given number of cameras.
func recipeText(cameras int) string {
	const text = "name: views-%d\nmodel: tiny\nviews: [%s]\nbudget: 1s\nfallback: REVIEW\nclasses:\n" +
		"  \"*\": {reject_at: 0.5}\n"
	return fmt.Sprintf(text, cameras, strings.Join(views[:cameras], ", "))
}

func (p *plant) writeRecipes() {
	p.must(os.Mkdir(p.recipes(), 0o750))
	for i := range views {
		file := filepath.Join(p.recipes(), fmt.Sprintf("views-%d.yaml", i+1))
		p.must(os.WriteFile(file, []byte(recipeText(i+1)), 0o600))
	}
}

// expectYes checks that the interlock lets good parts pass. It produces parts for the given number of seconds, and
// measures how long each good part takes to pass.
func (p *plant) expectYes(seconds float64) {
	p.ledger.timeStations(everyStation)
	p.wait(seconds)
	p.ledger.timeStations(noStation)
	p.await("the timed parts", func() bool { return p.ledger.drained(time.Now()) })
	p.log.Info("no good part waits", "slowest", p.ledger.counts().SlowestYes)
}

// expectOthers checks that a fault on node b does not delay the stations on other nodes. It starts timing how long
// their good parts wait to pass, and then lets production run for `seconds`. The timing continues until the next call
// of expectYes.
func (p *plant) expectOthers(seconds float64) {
	p.ledger.timeStations(otherStation)
	p.wait(seconds)
}

// finish ends a scenario and returns its result. It stops the cameras, checks that the interlock still refuses every
// defective part, and audits the database for lost records. Records can arrive late, so the audit is retried for up to
// maxTimeToPass.
func (p *plant) finish() Row {
	// Check that the PLC-controlled conveyor belt still lets good parts through, as it must after every scenario.
	p.awaitBelt(time.Now().Add(-2 * toEjector * beltCycle))
	p.stopLine(waitTimeout)
	for _, q := range p.ledger.defective() {
		p.await("an answer of node a", func() bool { return p.a.checkInterlock(q) })
	}
	for began := time.Now(); ; p.wait(1) {
		if row := p.audit(); row.Lost+row.Missed == 0 || time.Since(began) > maxTimeToPass {
			return row
		}
	}
}

// must ends the scenario and the calling goroutine on an error.
func (p *plant) must(err error) {
	if err != nil {
		p.end(err)
		runtime.Goexit()
	}
}

func (p *plant) command(program string, args ...string) {
	p.Run(exec.CommandContext(p.ctx, program, args...))
}

func (p *plant) wait(seconds float64) {
	syncutil.Sleep(p.ctx, time.Duration(seconds*float64(time.Second)))
	p.must(p.ctx.Err())
}

func (p *plant) await(what string, done func() bool) {
	for began := time.Now(); !done(); p.wait(0.05) {
		if time.Since(began) > waitTimeout {
			p.must(fmt.Errorf("waited %v for %s", waitTimeout, what))
		}
	}
}
