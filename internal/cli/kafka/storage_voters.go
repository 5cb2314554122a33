// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/cli/kafka/java"
)

// parseVoters reads id@host:port:directory words; the endpoints are of the
// listener named.
func parseVoters(s, listener string) (out []quorum.Voter, err error) {
	if s == "" {
		return nil, nil
	}
	for _, w := range strings.Split(s, ",") {
		w = strings.TrimSpace(w)
		id, rest, ok := strings.Cut(w, "@")
		n, err := strconv.ParseInt(id, 10, 32)
		if !ok || err != nil || n < 0 {
			return nil, fmt.Errorf("Failed to parse node id in dynamic voter string %s: expected id@host:port:directory", w)
		}
		i := strings.LastIndex(rest, ":")
		if i < 0 || !strings.Contains(rest[:i], ":") {
			return nil, fmt.Errorf("No directory id found in dynamic voter string %s: expected id@host:port:directory", w)
		}
		dir, err := java.ParseUUID(rest[i+1:])
		if err != nil {
			return nil, fmt.Errorf("Failed to parse directory id in dynamic voter string %s: %w", w, err)
		}
		e, err := parseAddr(listener, rest[:i])
		if err != nil {
			return nil, fmt.Errorf("Failed to parse host and port in dynamic voter string %s: %w", w, err)
		}
		out = append(out, quorum.Voter{ID: int32(n), Directory: dir, Endpoints: []meta.Endpoint{e}})
	}
	if err := quorum.CheckVoters(out); err != nil {
		return nil, fmt.Errorf("The initial controllers cannot be: %w", err)
	}
	return out, nil
}

func parseAddr(listener, addr string) (meta.Endpoint, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return meta.Endpoint{}, err
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return meta.Endpoint{}, err
	}
	return meta.Endpoint{Listener: listener, Host: host, Port: uint16(n)}, nil
}

// controllerListener is the listener by which controllers are reached.
func (n nodeConf) controllerListener() string {
	if len(n.controllers) > 0 {
		return strings.ToUpper(n.controllers[0])
	}
	name, _, _ := strings.Cut(first(n.listeners), "://")
	return strings.ToUpper(strings.TrimSpace(name))
}

func first(l []string) string {
	if len(l) == 0 {
		return ""
	}
	return l[0]
}

// asVoter is this node as a voter, by what it advertises.
func (n nodeConf) asVoter(dir [16]byte) (quorum.Voter, error) {
	v := quorum.Voter{ID: int32(n.id), Directory: dir}
	name := n.controllerListener()
	for _, l := range append(slices.Clone(n.advertised), n.listeners...) {
		listener, addr, ok := strings.Cut(l, "://")
		if !ok || !strings.EqualFold(strings.TrimSpace(listener), name) {
			continue
		}
		e, err := parseAddr(name, addr)
		if err != nil {
			return v, fmt.Errorf("The controller listener %s cannot be read: %w", l, err)
		}
		if ip := net.ParseIP(e.Host); e.Host == "" || (ip != nil && ip.IsUnspecified()) {
			if e.Host, err = os.Hostname(); err != nil {
				e.Host = "localhost"
			}
		}
		v.Endpoints = []meta.Endpoint{e}
		return v, nil
	}
	return v, nil // the node says where it is when it starts
}
