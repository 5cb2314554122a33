// SPDX-License-Identifier: Apache-2.0

package console

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/admin"
	"gregor/internal/client/streamsapp"
	"gregor/internal/security/acl"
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
	switch {
	case errors.Is(err, errNetworkNotAllowed):
		return s, fail(http.StatusNotImplemented, "The console may not connect to the instance at %.300s: %v.", in.address(), errNetworkNotAllowed)
	case err != nil: // its text may quote what some other server has sent
		return s, fail(http.StatusBadGateway, "The instance at %.300s does not answer.", in.address())
	case status != http.StatusOK || json.Unmarshal(body, &s) != nil || s.App != in.app:
		return instanceState{}, fail(http.StatusNotImplemented, "The instance at %.300s does not answer as Gregor's Streams library does. If it uses TLS, set %sstreams.tls.", in.address(), settingPrefix)
	}
	return s, nil
}

// instances returns at least one, and whether they stand for all members.
func (c *call) instances(id string) (all []instance, complete bool, err error) {
	g, err := c.group(id)
	if err != nil {
		return nil, false, err
	}
	described := new(kmsg.StreamsGroupDescribeResponseGroup)
	if g.Type == streamsGroup {
		described, err = streamsapp.Describe(c.ctx, c.client(), id, false)
	}
	complete = true
	for _, m := range described.Members {
		if e, d := m.UserEndpoint, c.settings.instances; e == nil || len(all) == maxInstances {
			complete = false
		} else if !slices.ContainsFunc(all, func(in instance) bool { return in.host == e.Host && in.port == e.Port }) {
			all = append(all, instance{id, e.Host, e.Port, d.networksFor(m.ClientHost), d.tls})
		}
	}
	if err == nil && len(all) == 0 {
		err = fail(http.StatusNotImplemented, "Rates and queries need a running instance of Gregor's Streams library with Config.Listen.")
	}
	return all, complete, err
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

// readApplicationFigures asks each instance twice, so that nothing is kept between requests.
func readApplicationFigures(c *call, in groupName) (applicationFigures, error) {
	all, complete, err := c.instances(in.Group)
	if err != nil {
		return applicationFigures{}, err
	}
	states, errs := make([][2]instanceState, len(all)), make([]error, len(all))
	var asking sync.WaitGroup
	for i, in := range all {
		asking.Go(func() {
			states[i][0], errs[i] = in.state(c.ctx)
			if errs[i] == nil && sleep(c.ctx, rateWindow, nil) {
				states[i][1], errs[i] = in.state(c.ctx)
			}
		})
	}
	asking.Wait()
	f := applicationFigures{Rates: map[string]float64{}, StoreBytes: map[string]int64{}, Partial: !complete || cmp.Or(errs...) != nil}
	for _, s := range states {
		f.add(s[0], s[1])
	}
	if !slices.Contains(errs, nil) {
		return f, errs[0]
	}
	return f, nil
}

type storeQuery struct{ Group, Store, Key string }

type storeValue struct {
	Found bool
	JSON  string // as text, which keeps long numbers exact
}

// queryStore asks the first instance that answers; that forwards the query to the one with the key.
func queryStore(c *call, q storeQuery) (storeValue, error) {
	all, _, err := c.instances(q.Group)
	for _, in := range all {
		var s instanceState
		if s, err = in.state(c.ctx); err != nil {
			continue
		}
		if s.Stores[q.Store] == "" {
			return storeValue{}, notFound("The application has no store %.300s that can be queried.", q.Store)
		}
		if err := c.require(acl.Topic, acl.Read, s.Stores[q.Store]); err != nil {
			return storeValue{}, err
		}
		return in.query(c.ctx, q)
	}
	return storeValue{}, err
}

func (in instance) query(ctx context.Context, q storeQuery) (storeValue, error) {
	switch status, body, err := in.get(ctx, "/"+pathSegment(q.Store)+"?key="+url.QueryEscape(q.Key)); {
	case err != nil, status == http.StatusNotFound:
		return storeValue{}, err
	case status == http.StatusOK:
		return storeValue{true, string(bytes.TrimSpace(body))}, nil
	case status == http.StatusBadRequest:
		return storeValue{}, invalid("The application refuses the query: %.500s", body)
	default:
		return storeValue{}, fail(http.StatusBadGateway, "The query has failed: %.500s", body)
	}
}
