// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"gregor/internal/testing/freeport"
	"gregor/internal/testing/process"
)

// witness is a place where an operator learns of a fault. It is asked again and again.
type witness struct {
	name string

	mu         sync.Mutex
	statements []statement
}

// statement is one response of a witness.
type statement struct {
	asked, answered time.Time
	causes          []cause
	err             error
}

// cause is a problem or a warning.
type cause struct {
	Kind  string
	Nodes []int
	Title string
	// pending marks an alert that does not fire yet. It names no fault, but a healthy cluster must not have it.
	pending bool
}

func (s statement) String() string {
	text := fmt.Sprintf("at %s, after %.1f s:", s.answered.Format(time.TimeOnly), s.answered.Sub(s.asked).Seconds())
	if s.err != nil {
		return text + " " + s.err.Error()
	}
	if len(s.causes) == 0 {
		return text + " nothing"
	}

	for _, c := range s.causes {
		text += fmt.Sprintf("\n\t%s %v: %s", c.Kind, c.Nodes, c.Title)
	}
	return text
}

// operatorHost is the number of the machine on which gregor doctor runs.
const operatorHost = 100

func startWitnesses(p *production) []*witness {
	p.t.Cleanup(func() { p.lab.removeHost(operatorHost) })
	p.lab.addHost(operatorHost)
	return []*witness{
		p.startWitness("gregor doctor", 3*time.Second, p.askDoctor),
		p.startWitness("the console", time.Second, p.consoleUser()),
		p.startWitness("Prometheus", time.Second, p.startPrometheus()),
	}
}

func (p *production) startWitness(name string, pause time.Duration, ask func(context.Context) ([]cause, error)) *witness {
	w := &witness{name: name}
	repeat(p.t, pause, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, reactionTime)
		defer cancel()
		s := statement{asked: time.Now()}
		s.causes, s.err = ask(ctx)
		s.answered = time.Now()

		w.mu.Lock()
		defer w.mu.Unlock()
		w.statements = append(w.statements, s)
	})
	return w
}

// since returns the statements that were made after a time.
func (w *witness) since(t time.Time) []statement {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.statements), func(s statement) bool { return s.answered.Before(t) })
}

// askDoctor runs in a namespace, because the command also looks for metrics on its own machine.
func (p *production) askDoctor(ctx context.Context) ([]cause, error) {
	args := append([]string{"netns", "exec", p.lab.namespace(operatorHost)}, p.command("doctor --json").Args...)
	out, exit := exec.CommandContext(ctx, "ip", args...).Output() // It exits with 1 if it finds a problem.
	var findings []struct {
		Check, State, Found, Kind string
		Nodes                     []int
	}
	if err := json.Unmarshal(out, &findings); err != nil {
		return nil, errors.Join(exit, err)
	}

	var causes []cause
	for _, f := range findings {
		if f.State != "ok" {
			causes = append(causes, cause{Kind: f.Kind, Nodes: f.Nodes, Title: f.Check + ": " + f.Found})
		}
	}
	return causes, nil
}

// consoleUser keeps the overview of node 1 open.
func (p *production) consoleUser() func(context.Context) ([]cause, error) {
	api := p.nodes[0].url(consolePort) + "/console/api/"
	loggedIn := false
	return func(ctx context.Context) ([]cause, error) {
		if !loggedIn {
			if _, err := p.call(ctx, http.MethodPost, api+"login", `{"user":"admin","password":"`+password+`"}`); err != nil {
				return nil, err
			}
			loggedIn = true
		}

		body, err := p.call(ctx, http.MethodPost, api+"overview", "{}")
		if err != nil {
			return nil, err
		}
		var overview struct {
			Causes     []cause
			Partitions *int
		}
		if err := json.Unmarshal(body, &overview); err != nil || overview.Partitions == nil {
			return nil, fmt.Errorf("this is no overview: %.300s", body)
		}
		return overview.Causes, nil
	}
}

const prometheusConfig = `global: {scrape_interval: 2s, evaluation_interval: 1s}
rule_files: [%q]
scrape_configs:
  - job_name: gregor
    scheme: https
    tls_config: {ca_file: ca.pem}
    basic_auth: {username: metrics, password: %q}
    static_configs: [{targets: [%s]}]`

// startPrometheus lets Prometheus evaluate the shipped rules as they are.
func (p *production) startPrometheus() func(context.Context) ([]cause, error) {
	rules, err := filepath.Abs("../../release/monitoring/alerts.yml")
	if err != nil {
		p.t.Fatal(err)
	}
	var targets []string
	for _, n := range p.nodes {
		targets = append(targets, strconv.Quote(p.lab.addr(n.id)+":"+metricsPort))
	}
	p.writeFile(p.path("prometheus.yml"), fmt.Sprintf(prometheusConfig, rules, password, strings.Join(targets, ",")))

	addr, err := freeport.Addr()
	if err != nil {
		p.t.Fatal(err)
	}
	cmd := exec.Command("prometheus", "--config.file", p.path("prometheus.yml"), "--storage.tsdb.path", p.path("prometheus"),
		"--web.listen-address", addr, "--log.level", "error")
	cmd.Stderr = p.t.Output()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	process.StartInTest(p.t, cmd)
	return func(ctx context.Context) ([]cause, error) { return p.askPrometheus(ctx, addr) }
}

func (p *production) askPrometheus(ctx context.Context, addr string) ([]cause, error) {
	body, err := p.call(ctx, http.MethodGet, "http://"+addr+"/api/v1/query?query=ALERTS+or+up", "")
	if err != nil {
		return nil, err
	}
	var response struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return nil, err
	}

	var causes []cause
	for _, series := range response.Data.Result {
		labels := series.Metric
		if labels["alertname"] == "" {
			continue
		}
		c := cause{Kind: labels["kind"], Title: labels["alertname"] + " " + labels["alertstate"], pending: labels["alertstate"] != "firing"}
		if id, err := strconv.Atoi(labels["node"]); err == nil {
			c.Nodes = []int{id}
		}
		causes = append(causes, c)
	}
	if scraped := len(response.Data.Result) - len(causes); scraped < len(p.nodes) {
		return nil, fmt.Errorf("only %d nodes were scraped", scraped)
	}
	return causes, nil
}
