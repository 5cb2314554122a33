// SPDX-License-Identifier: Apache-2.0

package overview

import (
	"cmp"
	"net"
	"strconv"
	"strings"

	"gregor/internal/broker/meta"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/service"
	"gregor/internal/service/console/route"
)

// maxBootstrap is the number of brokers in a bootstrap address.
const maxBootstrap = 3

// bootstrapAddress is a value for a client's bootstrap.servers.
type bootstrapAddress struct {
	Servers  string
	Protocol string // its security.protocol; "" if that is not known
}

var securityProtocols = map[int16]string{0: "PLAINTEXT", 1: "SSL", 2: "SASL_PLAINTEXT", 3: "SASL_SSL"}

// bootstrapAddresses returns one for each listener of clients. The addresses in the snapshot are of use only in a standalone
// console, because one beside a broker connects to the listener between the brokers.
func bootstrapAddresses(env *service.Env, s *observe.Snapshot) (all []bootstrapAddress) {
	local, beside := env.Node.(route.LocalNode)
	if !beside {
		var servers []string
		for _, b := range s.Brokers[:min(len(s.Brokers), maxBootstrap)] {
			servers = append(servers, b.Address)
		}
		return []bootstrapAddress{{Servers: strings.Join(servers, ",")}}
	}
	for _, l := range env.Node.ClientListeners() {
		if address := advertisedAddress(local.Image(), l.Name); address.Servers != "" {
			all = append(all, address)
		}
	}
	return all
}

func advertisedAddress(img *meta.Image, listener string) (address bootstrapAddress) {
	var servers []string
	for b := range img.Brokers() {
		for _, e := range b.Endpoints {
			if e.Listener == listener && len(servers) < maxBootstrap {
				servers = append(servers, net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
				address.Protocol = securityProtocols[e.Protocol]
			}
		}
	}
	address.Servers = strings.Join(servers, ",")
	return address
}

// firstSteps returns commands that create a topic, write to it and read it. They name the address only if that is all
// that a client needs; otherwise it comes from the user's profile, with the credentials.
func firstSteps(to bootstrapAddress) []string {
	command := func(words string) string {
		if to.Protocol != "PLAINTEXT" {
			return diagnose.Command(words)
		}
		first, _, _ := strings.Cut(to.Servers, ",")
		return cmp.Or(diagnose.Command(words+" -b", first), diagnose.Command(words))
	}
	return []string{command("topic create greetings"), "echo hello | " + command("produce greetings"), command("consume greetings")}
}
