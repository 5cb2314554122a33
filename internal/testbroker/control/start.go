// SPDX-License-Identifier: Apache-2.0

package control

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"gregor/internal/broker/access/setup"
	"gregor/internal/config"
	"gregor/internal/testbroker"
)

const (
	maxNodes = 9
	// DefaultDiskBytes is the size of a node's disk unless the options give another.
	DefaultDiskBytes = 256 << 20
	// minDiskBytes leaves room for records beside a node's reserves.
	minDiskBytes = 32 << 20
	// maxDefaultSeed keeps a seed exact in JavaScript.
	maxDefaultSeed = 1 << 53
)

// Options are the fields of the command start. The flags of `gregor test-broker -- COMMAND` have the same meaning and limits.
type Options struct {
	Nodes            *int     `json:"nodes"`
	Settings         settings `json:"settings"`
	Port             *int     `json:"port"`
	Registry         bool     `json:"registry"`
	RegistryPort     *int     `json:"registry_port"`
	Secure           bool     `json:"secure"`
	Seed             *uint64  `json:"seed"`
	DiskBytes        *int64   `json:"disk_bytes"`
	DefaultTimeoutMs *millis  `json:"default_timeout_ms"`
}

type startResult struct {
	none
	BootstrapServers string        `json:"bootstrap_servers"`
	Nodes            []nodeAddress `json:"nodes"`
	RegistryURL      *string       `json:"registry_url"`
	Seed             uint64        `json:"seed"`
	Version          string        `json:"version"`
}

type nodeAddress struct {
	ID      int32  `json:"id"`
	Address string `json:"address"`
}

func (a *Options) run(ctx context.Context, c call) (result, error) {
	s := c.session
	s.starting.Lock()
	defer s.starting.Unlock()
	if running, _ := s.state(); running != nil {
		return nil, testbroker.Invalidf("the brokers have already started; start another process for other brokers")
	}

	cluster, err := a.Start(ctx, s.cfg, s.noteCrash)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	s.cluster, s.timeout = cluster, a.DefaultTimeoutMs.or(defaultTimeout)
	s.mu.Unlock()

	r := startResult{BootstrapServers: strings.Join(cluster.Addrs(), ","), Seed: cluster.Seed(), Version: s.cfg.Version}
	for _, n := range cluster.Nodes() {
		r.Nodes = append(r.Nodes, nodeAddress{n.ID(), n.Addr()})
	}
	if url := cluster.Nodes()[0].URL("registry"); url != "" {
		r.RegistryURL = &url
	}
	return r, nil
}

// Start returns running brokers, which the caller must close. crashed is called if one of them fails by itself.
func (a *Options) Start(ctx context.Context, program Config, crashed func(error)) (*testbroker.Cluster, error) {
	cfg, err := a.config(program)
	if err != nil {
		return nil, err
	}
	cfg.Crashed = crashed
	cluster, err := testbroker.New(cfg)
	if err != nil {
		return nil, err
	}
	if err := cluster.Start(ctx); err != nil {
		cluster.Close()
		return nil, err
	}
	return cluster, nil
}

func (a *Options) config(program Config) (cfg testbroker.Config, err error) {
	cfg = testbroker.Config{
		Secure: a.Secure, Seed: rand.Uint64N(maxDefaultSeed), Fast: true, ApplicationOnly: true,
		Log: func(node int32, line []byte) { fmt.Fprintf(program.Log, "node=%d %s", node, line) },
	}
	if a.Seed != nil {
		cfg.Seed = *a.Seed
	}
	if cfg.RegistryPort, err = within("registry_port", a.RegistryPort, 0, 0, math.MaxUint16); err != nil {
		return cfg, err
	}
	if a.hasRegistry() {
		cfg.Services = program.Registry
	}

	nodes, err := within("nodes", a.Nodes, 1, 1, maxNodes)
	if err != nil {
		return cfg, err
	}
	if nodes > 1 {
		cfg.Members = nodes
	}
	if cfg.Port, err = within("port", a.Port, 0, 0, math.MaxUint16-(nodes-1)); err != nil {
		return cfg, err
	}
	if cfg.DiskBytes, err = within("disk_bytes", a.DiskBytes, DefaultDiskBytes, minDiskBytes, math.MaxInt64); err != nil {
		return cfg, err
	}

	for _, name := range slices.Sorted(maps.Keys(a.Settings)) {
		if err := a.checkSetting(name); err != nil {
			return cfg, err
		}
		cfg.Overrides = append(cfg.Overrides, name+"="+a.Settings[name])
	}
	return cfg, nil
}

func (a *Options) hasRegistry() bool { return a.Registry || a.RegistryPort != nil }

// ownSettings decide where the nodes listen and who they are. The test broker needs its own values of them.
var ownSettings = []string{
	"listeners", "advertised.listeners", "controller.listener.names", "inter.broker.listener.name", "listener.security.protocol.map",
	"controller.quorum.voters", "controller.quorum.bootstrap.servers", "node.id", "broker.id", "process.roles",
	"log.dir", "log.dirs", "metadata.log.dir", "gregor.http.listener", "registry.listeners", "registry.enable",
}

// checkSetting refuses an unknown name, of which a server only warns: nobody reads the log of a test that passes.
func (a *Options) checkSetting(name string) error {
	isOfRegistry := strings.HasPrefix(name, "registry.") || strings.HasPrefix(name, "gregor.registry.")
	switch {
	case slices.Contains(ownSettings, name):
		return testbroker.Invalidf("the test broker sets %s itself; choose a port, nodes, security or a registry with the options of start", name)
	case isOfRegistry && !a.hasRegistry():
		return testbroker.Invalidf("the setting %s needs the option registry", name)
	case isOfRegistry, strings.HasPrefix(name, "config.providers."), config.Brokers.Lookup(config.WithoutListener(name)) != nil:
		return nil
	}
	return unknownName("broker setting", name, config.Brokers.Names())
}

type user struct {
	Name string `json:"name"`
}

type userResult struct {
	none
	Name                 string            `json:"name"`
	Password             string            `json:"password"`
	SecurityProtocol     string            `json:"security_protocol"`
	SASLMechanism        string            `json:"sasl_mechanism"`
	CAPEM                string            `json:"ca_pem"`
	JavaProperties       map[string]string `json:"java_properties"`
	LibrdkafkaProperties map[string]string `json:"librdkafka_properties"`
}

// jaasEscapes keep a name within its quotes in sasl.jaas.config.
var jaasEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`)

func (a *user) run(ctx context.Context, c call) (result, error) {
	login, err := c.User(ctx, cmp.Or(a.Name, setup.Admin))
	if err != nil {
		return nil, err
	}

	addr := c.Addrs()[0]
	r := userResult{
		Name: login.User, Password: login.Password, SecurityProtocol: "SASL_SSL", SASLMechanism: config.ScramSHA512, CAPEM: login.Authority,
		JavaProperties: map[string]string{},
	}
	for _, p := range setup.ClientSettings(addr, jaasEscapes.Replace(login.User), login.Password, login.Authority) {
		r.JavaProperties[p.Name] = p.Value
	}
	r.LibrdkafkaProperties = map[string]string{
		"bootstrap.servers": addr, "security.protocol": r.SecurityProtocol, "sasl.mechanism": r.SASLMechanism,
		"sasl.username": login.User, "sasl.password": login.Password, "ssl.ca.pem": login.Authority,
	}
	return r, nil
}
