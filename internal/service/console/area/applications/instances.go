// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/client/admin"
	"gregor/internal/client/streamsapp"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/area/groups"
	"gregor/internal/service/console/route"
	"gregor/internal/service/console/view"
)

const (
	maxInstances = 64
	rateWindow   = time.Second
)

// instanceState is what an instance of package streams says of itself.
type instanceState struct {
	App    string
	Stores map[string]string // the changelogs of those that can be queried
	Tasks  []instanceTask
}

type instanceTask struct {
	ID, State            string
	At                   time.Time
	Received, StoreBytes map[string]int64
}

func (in instance) state(ctx context.Context) (s instanceState, err error) {
	ctx, cancel := context.WithTimeout(ctx, instanceTimeout)
	defer cancel()
	status, body, err := in.get(ctx, "")
	if errors.Is(err, errNetworkNotAllowed) {
		return s, route.Fail(http.StatusNotImplemented, "The console may not connect to the instance at %.300s: %v.", in.address(), errNetworkNotAllowed)
	}
	if err != nil {
		// The text of the error is left out, because it may quote what some other server has sent.
		return s, route.Fail(http.StatusBadGateway, "The instance at %.300s does not answer.", in.address())
	}
	if status != http.StatusOK || json.Unmarshal(body, &s) != nil || s.App != in.app {
		return instanceState{}, route.Fail(http.StatusNotImplemented,
			"The instance at %.300s does not answer as Gregor's Streams library does. If it uses TLS, set %stls.", in.address(), SettingPrefix)
	}
	return s, nil
}

var errNoInstance = &route.Failure{
	Status:  http.StatusNotImplemented,
	Message: "Rates and queries need a running instance of Gregor's Streams library with Config.Listen.",
}

// instances returns at least one, and whether they stand for all members.
func (d Dialing) instances(c *route.Call, id string) (all []instance, complete bool, err error) {
	_, g, err := c.Group(id)
	if err != nil {
		return nil, false, err
	}
	if g.Type != admin.StreamsGroup {
		return nil, false, errNoInstance
	}
	described, err := streamsapp.Describe(c.Ctx, c.Client(), id, false)
	if err != nil {
		return nil, false, err
	}
	complete = true
	for _, m := range described.Members {
		e := m.UserEndpoint
		if e == nil || len(all) == maxInstances {
			complete = false
			continue
		}
		if !slices.ContainsFunc(all, func(in instance) bool { return in.host == e.Host && in.port == e.Port }) {
			all = append(all, instance{app: id, host: e.Host, port: e.Port, networks: d.networksFor(m.ClientHost), tls: d.tls})
		}
	}
	if len(all) == 0 {
		return nil, false, errNoInstance
	}
	return all, complete, nil
}

// applicationFigures are sums over the running tasks.
type applicationFigures struct {
	Rates      map[string]float64 // records a second, by step
	StoreBytes map[string]int64
	Stores     []string // that can be queried
	Partial    bool     // some instances are missing
}

func (f *applicationFigures) add(before, after instanceState) {
	f.Stores = admin.SortedSet(slices.AppendSeq(f.Stores, maps.Keys(after.Stores)))
	earlier := map[string]instanceTask{}
	for _, t := range before.Tasks {
		earlier[t.ID] = t
	}
	for _, t := range after.Tasks {
		if t.State != "running" {
			continue
		}
		for store, size := range t.StoreBytes {
			f.StoreBytes[store] += size
		}
		for step, n := range t.Received {
			var rate float64
			if was, ok := earlier[t.ID]; ok && t.At.After(was.At) {
				rate = float64(max(n-was.Received[step], 0)) / t.At.Sub(was.At).Seconds()
			}
			f.Rates[step] += rate
		}
	}
}

// sample has two states of an instance, between which rates are measured.
type sample struct {
	before, after instanceState
	err           error
}

// sample asks twice, so that nothing is kept between requests.
func (in instance) sample(ctx context.Context) (s sample) {
	s.before, s.err = in.state(ctx)
	if s.err != nil {
		return s
	}
	s.err = wait.Sleep(ctx, rateWindow)
	if s.err != nil {
		return s
	}
	s.after, s.err = in.state(ctx)
	return s
}

// readFigures fails only if no instance answers.
func (d Dialing) readFigures(c *route.Call, in groups.GroupName) (applicationFigures, error) {
	all, complete, err := d.instances(c, in.Group)
	if err != nil {
		return applicationFigures{}, err
	}
	samples := make([]sample, len(all))
	var asking sync.WaitGroup
	for i, in := range all {
		asking.Go(func() { samples[i] = in.sample(c.Ctx) })
	}
	asking.Wait()
	failed := view.CountOf(samples, func(s sample) bool { return s.err != nil })
	if failed == len(samples) {
		return applicationFigures{}, samples[0].err
	}
	f := applicationFigures{Rates: map[string]float64{}, StoreBytes: map[string]int64{}, Partial: !complete || failed > 0}
	for _, s := range samples {
		f.add(s.before, s.after)
	}
	return f, nil
}

type storeQuery struct{ Group, Store, Key string }

type storeValue struct {
	Found bool
	JSON  string // as text, which keeps long numbers exact
}

// queryStore asks the first instance that answers; that forwards the query to the one with the key.
func (d Dialing) queryStore(c *route.Call, q storeQuery) (storeValue, error) {
	all, _, err := d.instances(c, q.Group)
	if err != nil {
		return storeValue{}, err
	}
	in, state, err := firstAnswering(c.Ctx, all)
	if err != nil {
		return storeValue{}, err
	}
	changelog := state.Stores[q.Store]
	if changelog == "" {
		return storeValue{}, route.NotFound("The application has no store %.300s that can be queried.", q.Store)
	}
	if err := c.Require(acl.Topic, acl.Read, changelog); err != nil {
		return storeValue{}, err
	}
	return in.query(c.Ctx, q)
}

// firstAnswering returns the error of the last instance if none answers.
func firstAnswering(ctx context.Context, all []instance) (in instance, state instanceState, err error) {
	for _, in = range all {
		if state, err = in.state(ctx); err == nil {
			break
		}
	}
	return in, state, err
}

func (in instance) query(ctx context.Context, q storeQuery) (storeValue, error) {
	status, body, err := in.get(ctx, "/"+route.PathSegment(q.Store)+"?key="+url.QueryEscape(q.Key))
	if err != nil {
		return storeValue{}, err
	}
	switch status {
	case http.StatusOK:
		return storeValue{Found: true, JSON: string(bytes.TrimSpace(body))}, nil
	case http.StatusNotFound:
		return storeValue{}, nil
	case http.StatusBadRequest:
		return storeValue{}, route.Invalid("The application refuses the query: %.500s", body)
	}
	return storeValue{}, route.Fail(http.StatusBadGateway, "The query has failed: %.500s", body)
}
