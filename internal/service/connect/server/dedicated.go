// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/base/wait"
	"gregor/internal/client"
	"gregor/internal/client/topics"
	"gregor/internal/config"
	"gregor/internal/service"
	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/kafkaclient"
	"gregor/internal/service/connect/loglevel"
	"gregor/internal/service/connect/task"
)

// Dedicated is a process of MirrorMaker: a worker for each flow, with fixed connectors and without Connect's REST API.
type Dedicated struct {
	Flows []Flow
	// Listener has the settings of the server for requests between processes and for /metrics. Nil: there is none.
	Listener     map[string]string
	Logins       client.Logins // It may be nil.
	ChildCommand []string
	Version      string
	Log          *slog.Logger
	// Started, if set, is called when the settings are accepted and the process listens. The flows may still wait for their clusters.
	Started func()
}

// Flow is a worker in the cluster Target, with the connectors that copy from Source.
type Flow struct {
	Source, Target string
	Worker         map[string]string
	Connectors     []map[string]string
	Plugins        []connect.Plugin
	// Advice is added to the reasons why the worker cannot start. It may be empty.
	Advice string
}

func (f Flow) name() string { return f.Source + "->" + f.Target }

// flowWorker is prepared by newFlowWorker, gets its herder when the process has an address, and then runs once.
type flowWorker struct {
	Flow
	env           *service.Env
	settings      connect.Config
	clientOptions []kgo.Opt
	levels        *loglevel.Levels
	runtime       *task.Runtime
	herder        *herder.Herder
	invalid       map[string]error // This has the connectors that were taken out of Connectors, by name.
}

// Run works until ctx ends or a worker cannot continue. It starts nothing unless the workers' settings are valid.
// As in Kafka, a connector with an invalid setting fails alone.
func (d Dedicated) Run(ctx context.Context) error {
	var workers []*flowWorker
	for _, f := range d.Flows {
		w, err := d.newFlowWorker(f)
		if err != nil {
			return fmt.Errorf("%s: %w", f.name(), err)
		}
		defer w.runtime.Close()
		workers = append(workers, w)
	}
	if len(workers) == 0 {
		return nil
	}
	peers, err := d.listen(workers)
	if err != nil {
		return err
	}
	defer peers.close()
	for _, w := range workers {
		if err := w.newHerder(peers); err != nil {
			return fmt.Errorf("%s: %w", w.name(), err)
		}
	}
	peers.serve(workers, d.Version)
	if d.Started != nil {
		d.Started()
	}
	return runAll(ctx, workers)
}

func runAll(ctx context.Context, workers []*flowWorker) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	errs := make([]error, len(workers))
	var running sync.WaitGroup
	for i, w := range workers {
		running.Go(func() {
			defer stop()
			if err := w.run(ctx); err != nil {
				errs[i] = fmt.Errorf("%s: %w", w.name(), err)
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

func (d Dedicated) newFlowWorker(f Flow) (w *flowWorker, err error) {
	w = &flowWorker{Flow: f, levels: loglevel.New()}
	err = w.prepareClients(d.Logins, w.levels.Logger(d.Log.Handler()).With("flow", f.name()))
	if err != nil {
		return nil, fmt.Errorf("cluster %s: %w", f.Target, err)
	}
	if w.settings, err = configure(w.env); err != nil {
		return nil, err
	}
	w.runtime, err = task.NewRuntime(task.Options{
		Plugins: f.Plugins, Worker: maps.Clone(w.env.Settings), ChildCommand: d.ChildCommand, Version: d.Version, Log: w.env.Log,
		Logins: d.Logins,
	})
	if err != nil {
		return nil, err
	}
	w.dropInvalid()
	return w, nil
}

func (w *flowWorker) prepareClients(logins client.Logins, log *slog.Logger) (err error) {
	settings := client.Properties{"bootstrap.servers": defaultBrokers}.Merge(w.Worker)
	if err := config.ResolveProviders(settings); err != nil {
		return err
	}

	own := maps.Clone(settings)
	var login []kgo.Opt
	if logins != nil {
		login, err = logins(own)
		if err != nil {
			return err
		}
	}

	w.env, err = service.Standalone("connect", settings, own, log)
	if err != nil {
		return err
	}
	options, err := w.env.ClientOptions(w.env.Self())
	w.clientOptions = slices.Concat(options, login)
	return err
}

func (w *flowWorker) newHerder(p *peers) (err error) {
	o := herder.Options{Settings: w.settings, ClientOptions: w.clientOptions, Runtime: w.runtime, Levels: w.levels, Log: w.env.Log}
	if p.server == nil {
		host, _ := os.Hostname() // The name only helps to read the status topic.
		o.WorkerID = host + "/" + w.name() + "/" + rand.Text()
		o.URL = noAddress + o.WorkerID
	} else {
		_, address, _ := strings.Cut(p.server.Advertised(), "://")
		o.WorkerID = address + "/" + w.name()
		o.URL = p.server.Advertised() + "/"
	}
	o.Leader = p.leaderClient(w)
	if w.herder, err = herder.New(o); err != nil {
		return err
	}
	metrics := prometheus.WrapRegistererWith(prometheus.Labels{"flow": w.name()}, p.metrics)
	return errors.Join(metrics.Register(w.herder), metrics.Register(w.runtime), metrics.Register(w.invalidGauge()))
}

func (w *flowWorker) run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	var keeping sync.WaitGroup
	defer keeping.Wait()
	defer stop()
	keeping.Go(func() { w.remindOfInvalid(ctx) })
	refusal := w.awaitCluster(ctx)
	if refusal != nil {
		stop() // The herder must run all the same, since that closes its client.
	}
	keeping.Go(func() { w.herder.KeepConnectors(ctx, w.Connectors) })
	return errors.Join(refusal, w.herder.Run(ctx))
}

// awaitCluster reports why the worker cannot use its cluster, until it can or ctx ends. The herder would only
// report time-outs. A refused login is returned, because the credentials are read only at the start.
func (w *flowWorker) awaitCluster(ctx context.Context) error {
	cl, err := kgo.NewClient(append(slices.Clip(w.clientOptions), kafkaclient.FewRetries())...)
	if err != nil {
		return err
	}
	defer cl.Close()
	for failures := 1; ; failures++ {
		err := w.probe(ctx, cl)
		if err == nil || ctx.Err() != nil {
			return nil
		}
		if w.Advice != "" {
			err = fmt.Errorf("%w. %s", err, w.Advice)
		}
		if kafkaclient.IsLoginRefusal(err) {
			return err
		}
		w.env.Log.Warn("the worker cannot start yet; trying again", "error", err)
		_ = wait.Sleep(ctx, wait.Backoff{First: 500 * time.Millisecond, Longest: 30 * time.Second}.Delay(failures))
	}
}

func (w *flowWorker) probe(ctx context.Context, cl *kgo.Client) error {
	topic := w.settings.String("config.storage.topic")
	_, err := topics.Describe(ctx, cl, topic, false)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	permission := fmt.Sprintf("Create, Read, Write and DescribeConfigs on %s, %s and %s, and Read on the group %s",
		topic, w.settings.String("offset.storage.topic"), w.settings.String("status.storage.topic"), w.settings.String("group.id"))
	return kafkaclient.Request{Cluster: w.Target, Action: "find the worker's topics", Permission: permission}.Explain(err)
}
