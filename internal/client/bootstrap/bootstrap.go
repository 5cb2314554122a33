// SPDX-License-Identifier: Apache-2.0

// Package bootstrap reads the addresses of brokers in all forms that Java's client or librdkafka takes.
package bootstrap

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"unicode"
)

const defaultPort = "9092"

// Address is the address of one broker.
type Address struct {
	Listener string // what came before ://, if anything; it does not decide how to connect
	Host     string
	Port     int
}

// String returns host:port, as it is dialled.
func (a Address) String() string { return net.JoinHostPort(a.Host, strconv.Itoa(a.Port)) }

// Parse reads at least one address, with commas or white space between several. Its errors begin as Java's do.
//
// Differs from Kafka, whose client requires a port: the forms of librdkafka are taken too.
func Parse(list string) ([]Address, error) {
	var addresses []Address
	for item := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		address, ok := parseAddress(item)
		if !ok {
			return nil, fmt.Errorf("Invalid url in bootstrap.servers: %.300s (expected HOST or HOST:PORT, with commas between several)", item)
		}
		addresses = append(addresses, address)
	}

	if len(addresses) == 0 {
		return nil, errors.New("No resolvable bootstrap urls given in bootstrap.servers")
	}
	return addresses, nil
}

// Seeds returns the addresses of the lists as host:port.
func Seeds(lists ...string) ([]string, error) {
	addresses, err := Parse(strings.Join(lists, ","))
	var seeds []string
	for _, a := range addresses {
		seeds = append(seeds, a.String())
	}
	return seeds, err
}

// Canonical rewrites a list as host:port with commas between. A list that Parse refuses stays as it is, because it
// may be a reference to a config provider.
func Canonical(list string) string {
	seeds, err := Seeds(list)
	if err != nil {
		return list
	}
	return strings.Join(seeds, ",")
}

func parseAddress(text string) (a Address, ok bool) {
	if listener, rest, isURL := strings.Cut(text, "://"); isURL {
		a.Listener = listener
		text, _, _ = strings.Cut(rest, "/")
	}
	text = strings.TrimSuffix(text, "/")

	// A lone number is a port that a comma or a space has cut off from its host.
	if strings.Trim(text, "0123456789") == "" {
		return a, false
	}

	host, port, err := net.SplitHostPort(withPort(text))
	if err != nil || strings.ContainsAny(a.Listener+host, `"'@;=/\${}[]`) {
		return a, false
	}

	number, err := strconv.ParseUint(port, 10, 16)
	a.Host = cmp.Or(host, "localhost")
	a.Port = int(number)
	return a, err == nil
}

// withPort adds what net.SplitHostPort needs: a port, and brackets around an IPv6 address.
func withPort(text string) string {
	colon := strings.LastIndexByte(text, ':')
	if colon < 0 || strings.HasSuffix(text, "]") {
		return text + ":" + defaultPort
	}

	// Java takes the end of ::1:9092 as the port, and librdkafka takes the end of fd00::1:5 as part of the host.
	// Where both readings are valid, only a number above the system's ports is a port.
	host, port := text[:colon], text[colon+1:]
	number, _ := strconv.Atoi(port) // It is 0 for hexadecimal digits.
	switch {
	case isIPv6(host) && (number >= 1024 || !isIPv6(text)):
		return net.JoinHostPort(host, port)
	case isIPv6(text):
		return net.JoinHostPort(text, defaultPort)
	}
	return text
}

func isIPv6(text string) bool {
	ip, err := netip.ParseAddr(text)
	return err == nil && ip.Is6()
}
