// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"fmt"
	"maps"
	"math"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/config"
)

// This file makes Kafka's server.properties: the node's own settings, and what Kafka needs where Gregor has a default.

// addedListener is the controllers' listener of a cluster whose controllers have shared the listener of the brokers.
const addedListener = "KRAFT"

const loopback = "127.0.0.1"

// planVoters chooses the addresses of Kafka's controllers.
func (e *examination) planVoters(voters []quorum.Voter) {
	b := e.effective
	e.plan.Voters, e.plan.AddsListener = map[int32]string{}, len(b.ControllerListenerNames) == 0
	isAlone := len(voters) == 1 && e.plan.image.BrokerCount() == 1
	for _, v := range voters {
		at, found := e.endpointOf(v)
		if !found {
			e.refusef("the address of controller %d is unknown: %s", v.ID, restartAdvice)
		}
		port := int(at.Port)
		if e.plan.AddsListener {
			// With TLS, the host must stay the one that the certificate names.
			if isAlone && !config.UsesTLS(b.Protocol(b.InterBrokerListener)) {
				at.Host = loopback
			}
			port = e.freePort(at.Host)
		}
		e.plan.Voters[v.ID] = net.JoinHostPort(at.Host, strconv.Itoa(port))
	}
}

// endpointOf prefers a registration to the address with which the voter was added.
func (e *examination) endpointOf(v quorum.Voter) (meta.Endpoint, bool) {
	known := meta.Controller{Endpoints: v.Endpoints}
	if c := e.plan.image.Controller(v.ID); c != nil {
		known.Endpoints = slices.Concat(c.Endpoints, known.Endpoints)
	}
	if b := e.plan.image.Broker(v.ID); b != nil {
		known.Endpoints = slices.Concat(b.Endpoints, known.Endpoints)
	}
	return known.Endpoint(e.effective.ControllerListener())
}

// freePort returns the first port from ControllerPort on that the cluster is not known to use.
func (e *examination) freePort(host string) int {
	used := map[int]bool{}
	for b := range e.plan.image.Brokers() {
		for _, at := range b.Endpoints {
			used[int(at.Port)] = true
		}
	}
	for _, l := range e.effective.Listeners {
		used[l.Port] = true
	}

	port, chosen := e.ControllerPort, slices.Collect(maps.Values(e.plan.Voters))
	for used[port] || slices.Contains(chosen, net.JoinHostPort(host, strconv.Itoa(port))) {
		port++
	}
	if port < 1 || port > math.MaxUint16 {
		e.refusef("%d is not a port: choose another --controller-port", port)
	}
	return port
}

// replacedProperties would contradict what makeProperties writes, or need a plugin.
var replacedProperties = []string{
	"broker.id", "log.dir", "security.inter.broker.protocol", "controller.quorum.bootstrap.servers", "controller.quorum.auto.join.enable",
	"remote.log.",
}

func (e *examination) makeProperties() {
	e.properties = e.Settings.Static()
	e.repeatDynamicSettings()
	for name, value := range e.properties {
		switch {
		case isListed(replacedProperties, name) || !e.keepsBrokerSetting(name, value):
			delete(e.properties, name)
		case value == config.FetchedProvider:
			e.refusef("Kafka cannot use %s=%s: name the provider's own class", name, value)
		case strings.HasSuffix(name, "store.location") && value != "" && config.References(value) == nil:
			e.properties[name] = e.absolute(strings.TrimSpace(value))
		case isThrottle(name):
			e.notef("Kafka ignores %s in a file: set it with kafka-configs", name)
		case strings.HasSuffix(name, ".reporters") && !isOff(config.Brokers.Lookup(name), value):
			e.notef("Kafka needs the classes of %s on its class path", name)
		}
	}

	e.setIdentity()
	e.setListeners()
	e.setStores()
	e.setLogins()
	e.checkNodeRights()
	if e.plan.AddsListener {
		e.addListener()
	}
	e.fitHeartbeat()
}

func isThrottle(name string) bool {
	return strings.HasSuffix(name, ".throttled.rate") || name == "replica.alter.log.dirs.io.max.bytes.per.second"
}

// repeatDynamicSettings puts the dynamic settings into the file too. A broker of Kafka starts from its file, and applies them
// afterwards as one change. It ignores the whole change if it cannot make one part while it runs, such as a tripled number of
// threads. It would then delete by the default retention, or admit clients without a certificate.
func (e *examination) repeatDynamicSettings() {
	ofAll, own := e.dynamicSettings()
	for _, settings := range []map[string]string{ofAll, own} {
		for name, value := range settings {
			if config.Brokers.Lookup(config.WithoutListener(name)) != nil && !config.IsExtension(name) && !isThrottle(name) {
				e.properties[name] = value
				e.notef("%s repeats the dynamic settings of the brokers: to delete one later, remove it from that file too", propertiesName)
			}
		}
	}
}

// fitHeartbeat leaves room for three heartbeats in a session, which Gregor does by itself.
func (e *examination) fitHeartbeat() {
	const heartbeatName, sessionName = "broker.heartbeat.interval.ms", "broker.session.timeout.ms"
	heartbeat, session := 2*time.Second, 9*time.Second // These are Kafka's defaults.
	if e.properties[heartbeatName] != "" {
		heartbeat = e.effective.Quorum.BrokerHeartbeat
	}
	if e.properties[sessionName] != "" {
		session = e.effective.Quorum.BrokerSession
	}
	if heartbeat > session/3 {
		e.set(heartbeatName, fmt.Sprint(session.Milliseconds()/3))
	}
}

// set writes a property that Kafka needs, and refuses if a dynamic setting would override it.
func (e *examination) set(name, value string) {
	if stored, isDynamic := e.dynamic(name); isDynamic && stored != value {
		e.refuseDynamic(name)
	}
	e.properties[name] = value
}

func (e *examination) refuseDynamic(name string) {
	e.refusef("Kafka needs another form of the dynamic setting %s: move it into this node's properties", name)
}

func (e *examination) dynamic(name string) (value string, found bool) {
	ofAll, own := e.dynamicSettings()
	value, found = own[name]
	if !found {
		value, found = ofAll[name]
	}
	return value, found
}

// absolute makes a path independent of the folder in which Kafka starts.
func (e *examination) absolute(path string) string {
	whole, err := filepath.Abs(path)
	if err != nil {
		e.refusef("use an absolute path in the place of %s: %v", path, err)
	}
	return whole
}

func (e *examination) setIdentity() {
	b := e.effective
	var roles, dirs, voters []string
	metadata := e.absolute(filepath.Join(b.MetadataLogDir, folderName))
	if b.IsBroker {
		roles = append(roles, "broker")
		for _, dir := range b.LogDirs {
			dirs = append(dirs, e.absolute(filepath.Join(dir, folderName)))
		}
	} else {
		dirs = []string{metadata}
	}
	if b.IsController {
		roles = append(roles, "controller")
	}
	for _, id := range slices.Sorted(maps.Keys(e.plan.Voters)) {
		voters = append(voters, fmt.Sprintf("%d@%s", id, e.plan.Voters[id]))
	}

	e.set("node.id", fmt.Sprint(b.NodeID))
	e.set("process.roles", strings.Join(roles, ","))
	e.set("log.dirs", strings.Join(dirs, ","))
	e.set("metadata.log.dir", metadata)
	e.set("controller.quorum.voters", strings.Join(voters, ","))
}

// listenerNames returns the listeners at which this node listens or connects.
func listenerNames(b *config.Broker) []string {
	names := slices.Clone(b.ControllerListenerNames)
	for _, l := range b.Listeners {
		names = append(names, l.Name)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func prefixOf(listener string) string { return "listener.name." + strings.ToLower(listener) + "." }

const protocolMap = "listener.security.protocol.map"

func (e *examination) setListeners() {
	b := e.effective
	if e.plan.AddsListener != (len(b.ControllerListenerNames) == 0) || (e.plan.AddsListener && b.Protocol(addedListener) != "") {
		e.refusef("Kafka needs a listener for its controllers: give all nodes the same controller.listener.names")
	}
	if b.IsBroker {
		e.set("inter.broker.listener.name", b.InterBrokerListener)
	}

	if e.properties[protocolMap] == "" {
		pairs := config.SplitList(config.Brokers.Lookup(protocolMap).Default)
		for _, name := range b.ControllerListenerNames {
			if pair := name + ":" + b.Protocol(name); !slices.Contains(pairs, pair) {
				pairs = append(pairs, pair)
			}
		}
		e.properties[protocolMap] = strings.Join(pairs, ",")
	}
}

// addListener gives the controllers a listener that is secured exactly like that of the brokers.
func (e *examination) addListener() {
	b := e.effective
	model := b.InterBrokerListener
	for name, value := range maps.Clone(e.properties) {
		if rest, isOfModel := strings.CutPrefix(name, prefixOf(model)); isOfModel {
			e.set(prefixOf(addedListener)+rest, value)
		}
	}
	e.set("controller.listener.names", addedListener)
	e.set(protocolMap, strings.TrimRight(e.properties[protocolMap], ", \t")+","+addedListener+":"+b.Protocol(model))
	if _, hasLogin := b.Security.SASL[model]; hasLogin {
		e.set("sasl.mechanism.controller.protocol", b.Security.InterBrokerMechanism)
	}
	if !b.IsController {
		return
	}

	host, port, _ := net.SplitHostPort(e.plan.Voters[b.NodeID])
	var listeners []string
	for _, l := range b.Listeners {
		listeners = append(listeners, l.String())
		if l.Name == model && host != loopback {
			host = l.Host
		}
	}
	e.set("listeners", strings.Join(append(listeners, addedListener+"://"+net.JoinHostPort(host, port)), ","))
	e.notef("Kafka's controller gets a new listener at %s, secured like %s; --controller-port chooses its port", e.plan.Voters[b.NodeID], model)
}
