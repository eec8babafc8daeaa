package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/loadgen"
	"github.com/assay-vision/assay/internal/localport"
	"github.com/assay-vision/assay/internal/sim/pgserver"
)

const plantDatabase = "postgres"

// plantConfig says how nodes and their database are started.
type plantConfig struct {
	delays    []time.Duration // each node's simulated inference time per sample
	postgres  []string        // PostgreSQL settings, as key=value
	lastIsFar bool            // lastIsFar adds a delay of farRoundTrip between the last node and the database.
	// lastSettings are further settings of the last node, as key=value.
	lastSettings []string
	// writeProduct, if it is set, fills the folders of recipes and models in place of the recipe clusterModel.
	writeProduct func(recipes, models string) error
}

// plant is a PostgreSQL server and the nodes that share it.
type plant struct {
	database *pgserver.Server
	proxy    *pgserver.DelayProxy // nil unless plantConfig.lastIsFar is set
	nodes    []*nodeProcess
	// lines has one load generator for each node. An entry is nil until it is first used.
	lines []*loadgen.Client
}

func (p *plant) stop() {
	closeClients(p.lines)
	var stopping sync.WaitGroup
	for _, n := range p.nodes {
		stopping.Go(n.Stop)
	}
	stopping.Wait()
	if p.proxy != nil {
		_ = p.proxy.Close()
	}
	if p.database != nil {
		_ = p.database.Close()
	}
}

// startCluster starts PostgreSQL and len(delays) nodes. Node i simulates an inference time of delays[i]. The caller
// must call stop, even after an error.
func (s *suite) startCluster(
	ctx context.Context,
	delays ...time.Duration,
) (nodes []*nodeProcess, stop func(), err error) {
	p, err := s.startPlant(ctx, plantConfig{delays: delays})
	return p.nodes, p.stop, err
}

// startPlant starts a cluster and waits until all nodes have joined. The caller must stop it, even after an error.
func (s *suite) startPlant(ctx context.Context, c plantConfig) (p *plant, err error) {
	p = &plant{lines: make([]*loadgen.Client, len(c.delays))}
	if s.FailpointProgram == "" {
		return p, errNoFailpoints
	}
	dir, err := os.MkdirTemp(s.Dir, "")
	if err != nil {
		return p, err
	}
	if p.database, err = pgserver.Start(ctx, c.postgres...); err != nil {
		return p, err
	}
	if c.lastIsFar {
		if p.proxy, err = pgserver.NewDelayProxy(ctx, p.database.Addr(), farRoundTrip); err != nil {
			return p, err
		}
	}
	if err := p.startNodes(ctx, c, dir, s.Config); err != nil {
		return p, err
	}
	for _, n := range p.nodes {
		for {
			members, err := n.metric(ctx, "assay_cluster_members")
			if err == nil && int(members) == len(p.nodes)-1 {
				break
			}
			if !syncutil.Sleep(ctx, 100*time.Millisecond) {
				return p, errors.Join(ctx.Err(), err)
			}
		}
	}
	return p, nil
}

func (p *plant) startNodes(ctx context.Context, c plantConfig, dir string, suite Config) error {
	models := suite.Models
	recipes := filepath.Join(dir, "recipes")
	if c.writeProduct == nil {
		c.writeProduct = func(recipes, _ string) error { return writeClusterRecipe(recipes) }
	} else {
		models = filepath.Join(dir, "models")
	}
	if err := c.writeProduct(recipes, models); err != nil {
		return err
	}
	join := ""
	for i, delay := range c.delays {
		port, err := localport.Reserve()
		if err != nil {
			return err
		}
		gossip := port.Addr()
		if join == "" {
			join = gossip
		}
		url := p.database.URL(plantDatabase)
		if c.lastIsFar && i == len(c.delays)-1 {
			url = strings.Replace(url, p.database.Addr(), p.proxy.Addr(), 1)
		}
		node := nodeConfig{
			program: suite.FailpointProgram,
			dir:     filepath.Join(dir, fmt.Sprint(i)),
			recipes: recipes,
			models:  models,
			env:     []string{"ASSAY_FAILPOINT=sleep:" + delay.String()},
			overrides: []string{
				fmt.Sprintf("node.name=node-%d", i+1),
				"listen.cluster=" + gossip,
				"cluster.join=" + join,
				"cluster.local_ca_file=" + filepath.Join(dir, "local-ca.pem"),
				fmt.Sprint("inference.threads=", nodeThreads),
				"inference.measure=0",
				"record.url=" + url,
				"record.password_file=" + p.database.PasswordFile(),
			},
		}
		if i == len(c.delays)-1 {
			node.overrides = append(node.overrides, c.lastSettings...)
		}
		if err := os.MkdirAll(node.dir, 0o750); err != nil {
			return err
		}
		n, err := suite.start(ctx, node)
		if err != nil {
			return err
		}
		p.nodes = append(p.nodes, n)
	}
	return nil
}

func writeClusterRecipe(dir string) error {
	const text = "name: %[1]s\nmodel: %[1]s\nreport_at: %[2]v\nbudget: 60s\nfallback: REVIEW\nkeep: {pass: none}\n" +
		"image: {refuse_repeated: false}\nclasses:\n  \"*\": {review_at: 1}\n"
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, clusterModel+".yaml"), fmt.Appendf(nil, text, clusterModel, reportAt), 0o600)
}
