// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/offsets"
	"gregor/internal/service/connect/tablesink"
)

// Options configures a Runtime. The fields without a JSON tag are passed on to child processes.
type Options struct {
	Plugins    []connect.Plugin  `json:"-"`
	Worker     map[string]string // the worker's properties
	Standalone bool              // source offsets are in a file, not in a topic
	Forbidden  []string          // directories that connectors must not touch
	Scope

	// Dial, if set, returns logged-in plaintext connections to the worker's cluster.
	Dial func(ctx context.Context, network, address string) (net.Conn, error) `json:"-"`
	// Logins, if set, adds to the logins of clients. It is only for connectors that come from a file of the operator.
	Logins client.Logins `json:"-"`
	// ChildCommand runs [ServeChild]. Without it all tasks run in this process.
	ChildCommand []string `json:"-"`

	// The schema registry for converters that name none.
	RegistryURL  string
	RegistryHTTP *http.Client `json:"-"`

	// Preview, if set, makes every run a dry one: it gets the records that would be written,
	// and nothing is committed or acknowledged. Tasks call it concurrently.
	Preview func(*kgo.Record) `json:"-"`

	// Intercept, if set, is called before and after each call to a connector, except after a Read without records.
	// If it returns true the task is killed there. It is for package connecttest.
	Intercept func(method string, after bool) (kill bool) `json:"-"`

	Version string
	Log     *slog.Logger `json:"-"`
}

// Runtime runs the connectors and tasks of one worker. It is safe for concurrent use.
type Runtime struct {
	options Options
	plugins []connect.Plugin // those of the options, and the built-in converters
	worker  connect.Config
	access  connect.Access

	mu    sync.Mutex
	tasks map[string]*Handle // by id, for metrics

	storeMu    sync.Mutex
	store      offsets.Store // the worker's, made on first use
	closeStore func()
}

// NewRuntime checks the options. It opens no connection.
func NewRuntime(o Options) (*Runtime, error) {
	worker, err := connect.Plugin{Settings: WorkerSettings()}.Configure(o.Worker)
	if err != nil {
		return nil, err
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	rt := &Runtime{options: o, worker: worker, tasks: map[string]*Handle{}}
	rt.plugins = slices.Concat(o.Plugins, convert.Plugins(convert.Options{}))
	rt.access = connect.Access{
		Paths: worker.List("gregor.connect.paths"), Forbidden: o.Forbidden, ReadOnly: o.ReadOnly, Confined: o.Confined,
		Credentials: o.Credentials, Secrets: o.Secrets, Spools: spoolPrefix, CheckData: o.User.check, CheckLinkedData: o.User.check,
	}
	for _, text := range worker.List("gregor.connect.link.local") {
		prefix, err := netip.ParsePrefix(text)
		if addr, addrErr := netip.ParseAddr(text); addrErr == nil {
			prefix, err = addr.Prefix(addr.BitLen())
		}
		if err != nil {
			return nil, connect.InvalidSetting("gregor.connect.link.local", "%q is neither an IP address nor a CIDR range", text)
		}
		rt.access.LinkLocal = append(rt.access.LinkLocal, prefix)
	}
	if _, err := rt.newChain(context.Background(), connect.Config{}, false); err != nil {
		return nil, err
	}
	return rt, nil
}

// Close releases the offset store. Stop all tasks first.
func (rt *Runtime) Close() {
	rt.storeMu.Lock()
	defer rt.storeMu.Unlock()
	if rt.closeStore != nil {
		rt.closeStore()
	}
	rt.store, rt.closeStore = nil, nil
}

// Spec describes a task to run. All functions are optional.
type Spec struct {
	Connector               string
	Index                   int
	ConnectorConfig, Config map[string]string
	Paused                  bool

	OnStatus func(Status)       `json:"-"` // called in order, when State, Trace or Done changes
	OnTopic  func(topic string) `json:"-"` // called at the first use of a topic

	// UsedTopics returns the topics from which the connector has read records. It may be nil.
	UsedTopics func() []string `json:"-"`
	// AskSources returns the verdict of the cluster's source connectors about a topic. It may be nil.
	AskSources func(ctx context.Context, topic string) (tablesink.Verdict, error) `json:"-"`
	// RememberTopics durably adds to the topics that a sink has seen, and returns them all. A standalone worker's runtime uses a file.
	RememberTopics func(ctx context.Context, added []string) ([]string, error) `json:"-"`

	// An exactly-once source calls these before and after it initialises its producer (KIP-618).
	BeforeProducer, AfterProducer func(context.Context) error `json:"-"`
}

func (s Spec) id() string { return s.Connector + "-" + strconv.Itoa(s.Index) }

// StartTask starts a task, and restarts it after failures until it is stopped.
func (rt *Runtime) StartTask(spec Spec) *Handle {
	h := rt.newHandle(spec, rt.options.Log.With("connector", spec.Connector, "task", spec.Index))
	rt.mu.Lock()
	rt.tasks[spec.id()] = h
	rt.mu.Unlock()
	go h.supervise(func(a *attempt) error {
		if err := a.awaitResume(); err != nil {
			return err
		}
		if a.isolated() {
			return runChild(a)
		}
		return runTask(a)
	})
	return h
}

func runTask(a *attempt) (err error) {
	if a.chain, err = a.rt.newChain(a.ctx, a.config, a.isSink()); err != nil {
		return err
	}
	for _, step := range a.chain.transforms.Steps {
		step.OnPlainText(func() { a.stats.add(plainTextRecords, 1) })
	}
	defer a.removeSpool()
	a.Go("probation", a.endProbationWhenIdle)
	if a.rt.options.Preview != nil {
		return runPreview(a)
	}
	if err := a.openDeadLetters(); err != nil {
		return err
	}
	if a.isSink() {
		return runSink(a)
	}
	return runSource(a)
}

func (rt *Runtime) forget(h *Handle) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.tasks[h.spec.id()] == h {
		delete(rt.tasks, h.spec.id())
	}
}
