// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/client/admin"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/connect/rest"
	"gregor/internal/service/console/source"
	"gregor/internal/service/console/view"
	"gregor/internal/service/httpd"
)

func init() {
	knownSettings = append(knownSettings, "connect.url")
	areas = append(areas, area{name: "connectors", causes: connectorCauses, names: connectorNames, counts: countNames("connectors", connectorNames), routes: func() []route {
		const reading, changing = "Describe on the cluster", "Alter on the cluster"
		return []route{
			list("connectors", reading, listConnectors).every(servicePeriod),
			read("connector", reading, readConnector).every(servicePeriod),
			read("connector/config", reading, readConnectorConfig).every(servicePeriod),
			read("connector/offsets", reading, readConnectorOffsets).every(servicePeriod),
			read("connector/plugins", reading, listConnectorPlugins),
			read("connector/validate", changing, validateConnector),
			change("connector/save", changing, saveConnector),
			change("connector/control", changing, controlConnector),
			change("connector/seek", changing, seekConnector),
		}
	}})
}

// servicePeriod is how often an open screen asks Connect, the registry or the brokers.
const servicePeriod = 3 * time.Second

func (c *call) connectWorker() (string, *http.Client, error) {
	if address, inMemory, ok := c.env.Sibling("connect", c.person); ok {
		return address, inMemory, nil
	}
	if address := c.settings.Text("connect.url"); address != "" {
		// That worker does not know the person.
		return strings.TrimRight(address, "/"), http.DefaultClient, c.require(acl.Cluster, acl.Describe, acl.ClusterName)
	}
	return "", nil, &failure{http.StatusNotImplemented, "Connect does not run here. Start it, or set gregor.console.connect.url.", diagnose.Command("server --with connect")}
}

// askConnect sends a request. Outside of a plan's apply it can only read and validate.
func (c *call) askConnect(method, path string, in, out any) error {
	address, worker, err := c.connectWorker()
	if method != http.MethodGet {
		if !c.applying && !strings.HasPrefix(path, "/connector-plugins/") {
			return errViewOnly
		}
		err = cmp.Or(err, c.require(acl.Cluster, acl.Alter, acl.ClusterName))
	}
	request := rest.Call{Method: method, URL: address + path}
	if err == nil && in != nil {
		request.Body, err = json.Marshal(in)
	}
	if err != nil {
		return err
	}
	return serviceError(request.Do(c.ctx, worker, out))
}

// serviceError keeps a service's 401 from ending the person's session.
func serviceError(err error) error {
	if e, ok := errors.AsType[*httpd.Error](err); ok && e.Status == http.StatusUnauthorized {
		return fail(http.StatusBadGateway, "The service refuses the console's login. Put USER:PASSWORD@ in its URL.")
	}
	return err
}

// pathSegment escapes a name, also one that consists of dots.
func pathSegment(name string) string { return strings.ReplaceAll(url.PathEscape(name), ".", "%2E") }

type connectorName struct{ Name string }

func (n connectorName) path() string { return "/connectors/" + pathSegment(n.Name) }

type connectorRow struct {
	Name                     string
	Type                     string `find:""`
	Tasks, Running, Restarts int
	Records                  view.Int64
	PositionAge              time.Duration // of the oldest
	health
	jobs []connectorJob
}

// connectorJob is a task, or the connector itself.
type connectorJob struct {
	Name, Worker, Trace, Waiting string
	Records                      view.Int64
	Restarts                     int
	PositionAge                  time.Duration
	Record                       *diagnose.Link // that the trace blames
	health
}

// blamedRecord matches how Gregor's sink tasks name a record in an error.
var blamedRecord = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`offset (\d+) of ([\w.-]+)-(\d+) failed at `) })

func recordOfTrace(trace string) *diagnose.Link {
	m := blamedRecord().FindStringSubmatch(trace)
	if m == nil {
		return nil
	}
	return &diagnose.Link{Title: "Show the record", Path: []string{"topics", m[2], "records"}, Params: map[string]string{"partition": m[3], "offset": m[1]}}
}

func connectorJobOf(name string, s rest.JobStatus) connectorJob {
	state := cmp.Or(s.State, "UNASSIGNED")
	j := connectorJob{Name: name, Worker: s.WorkerID, Trace: s.Trace, Record: recordOfTrace(s.Trace), Records: source.Unknown, Restarts: source.Unknown, PositionAge: source.Unknown}
	switch state {
	case "RUNNING":
		j.health = healthOf("", "Running")
	case "FAILED":
		j.health = healthOf(diagnose.Problem, "Failed")
	default:
		j.health = healthOf(idle, state[:1]+strings.ToLower(state[1:]))
	}
	if p := s.Progress; p != nil {
		j.Waiting, j.Records, j.Restarts = p.Waiting, view.Int64(p.Records), p.Restarts
		if p.PositionAgeMs != nil {
			j.PositionAge = time.Duration(*p.PositionAgeMs) * time.Millisecond
		}
	}
	return j
}

func connectorRowOf(s rest.ConnectorStatus) connectorRow {
	own := connectorJobOf("Connector", s.Connector)
	row := connectorRow{Name: s.Name, Type: s.Type, Tasks: len(s.Tasks), Records: source.Unknown, Restarts: source.Unknown, PositionAge: source.Unknown, health: own.health, jobs: []connectorJob{own}}
	failed := 0
	for i, task := range s.Tasks {
		j := connectorJobOf(fmt.Sprint("Task ", *cmp.Or(task.ID, &i)), task)
		row.jobs, row.PositionAge = append(row.jobs, j), max(row.PositionAge, j.PositionAge)
		if task.Progress != nil {
			row.Records, row.Restarts = max(row.Records, 0)+j.Records, max(row.Restarts, 0)+j.Restarts
		}
		switch task.State {
		case "RUNNING":
			row.Running++
		case "FAILED":
			failed++
			row.health = healthOf(diagnose.Problem, diagnose.Count(failed, "task")+" failed")
		}
	}
	return row
}

func listConnectors(c *call, _ none) ([]connectorRow, error) {
	address, worker, err := c.connectWorker()
	if err != nil {
		return nil, err
	}
	statuses, err := rest.FetchStatuses(c.ctx, worker, address)
	var rows []connectorRow
	for _, s := range statuses {
		rows = append(rows, connectorRowOf(s))
	}
	return rows, serviceError(err)
}

type connectorDetail struct {
	Summary connectorRow
	Jobs    []connectorJob
	Topics  []string
}

func readConnector(c *call, in connectorName) (connectorDetail, error) {
	rows, err := listConnectors(c, none{})
	i := slices.IndexFunc(rows, func(r connectorRow) bool { return r.Name == in.Name })
	if i < 0 {
		return connectorDetail{}, cmp.Or(err, notFound("There is no connector %.300s.", in.Name))
	}
	var used map[string]struct{ Topics []string }
	_ = c.askConnect(http.MethodGet, in.path()+"/topics", nil, &used) // tracking may be off
	return connectorDetail{rows[i], rows[i].jobs, admin.SortedSet(used[in.Name].Topics)}, nil
}

// connectorOffset has JSON as text, which keeps long numbers exact.
type connectorOffset struct{ Partition, Offset string }

func readConnectorOffsets(c *call, in connectorName) (rows []connectorOffset, err error) {
	var body struct {
		Offsets []struct{ Partition, Offset json.RawMessage }
	}
	err = c.askConnect(http.MethodGet, in.path()+"/offsets", nil, &body)
	for _, o := range body.Offsets {
		rows = append(rows, connectorOffset{string(o.Partition), string(o.Offset)})
	}
	return rows, err
}

func connectorNames(c *call) (found []match) {
	rows, _ := listConnectors(c, none{}) // the screen reports errors
	for _, r := range rows {
		found = append(found, match{"Connector", r.Name, []string{"connectors", r.Name}})
	}
	return found
}

// connectError is empty if Connect has responded, is not configured, or is not for this person.
func (c *call) connectError(err error) string {
	if err == nil {
		return ""
	}
	if errors.Is(err, context.DeadlineExceeded) { // explain would blame the cluster
		return "no response in time"
	}
	if f := c.explain(err); f.Status != http.StatusNotImplemented && f.Status != http.StatusForbidden {
		return f.Message
	}
	return ""
}

func connectorCauses(c *call) []diagnose.Cause {
	rows, err := listConnectors(c, none{})
	f := &diagnose.Facts{ConnectError: c.connectError(err)}
	for _, r := range rows {
		for _, j := range r.jobs {
			f.ConnectorJobs = append(f.ConnectorJobs, diagnose.ConnectorJob{Connector: r.Name, Name: j.Name, Failed: j.Severity == diagnose.Problem, Trace: j.Trace, Record: j.Record})
		}
	}
	return diagnose.Causes(f, time.Now())
}
