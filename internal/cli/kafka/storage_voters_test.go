// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
)

func TestParseVoters(t *testing.T) {
	t.Parallel()
	const one, two = "AQAAAAAAAAAAAAAAAAAAAA", "AgAAAAAAAAAAAAAAAAAAAA"
	want := []quorum.Voter{
		{ID: 1, Directory: [16]byte{1}, Endpoints: []meta.Endpoint{{Listener: "C", Host: "a", Port: 9093}}},
		{ID: 2, Directory: [16]byte{2}, Endpoints: []meta.Endpoint{{Listener: "C", Host: "::1", Port: 9094}}},
	}
	if got, err := parseVoters("1@a:9093:"+one+", 2@[::1]:9094:"+two, "C"); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("voters %+v (%v), want %+v", got, err, want)
	}
	for text, want := range map[string]string{
		"a:9093:" + one:                        "Failed to parse node id",
		"-1@a:9093:" + one:                     "Failed to parse node id",
		"1@a:9093":                             "No directory id found",
		"1@a:9093:short":                       "Failed to parse directory id",
		"1@a:65536:" + one:                     "Failed to parse host and port",
		"1@::1:9093:" + one:                    "Failed to parse host and port",
		"1@a:9093:" + one + ",1@b:9093:" + two: "The initial controllers cannot be",
	} {
		if _, err := parseVoters(text, "C"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want an error with %q", text, err, want)
		}
	}
}

func TestControllerListeners(t *testing.T) {
	t.Parallel()
	listeners := []string{"first://a:1", "SECOND://b:2", "BAD://c"}
	for _, c := range []struct {
		name string
		node nodeConf
		want string
	}{
		{"none is named", nodeConf{}, "FIRST://a:1"},
		{"two are named", nodeConf{controllers: []string{"second", "FIRST"}}, "SECOND://b:2 FIRST://a:1"},
		{"advertised", nodeConf{advertised: []string{"FIRST://public:3"}}, "FIRST://public:3"},
		{"unknown", nodeConf{controllers: []string{"third"}}, "Cannot find information about controller listener name: THIRD"},
		{"no port", nodeConf{controllers: []string{"BAD"}}, "The controller listener BAD://c cannot be read: address c: missing port in address"},
	} {
		c.node.listeners = listeners
		endpoints, err := c.node.controllerListeners()
		var words []string
		for _, e := range endpoints {
			words = append(words, endpointText(e.Listener, e.Host, e.Port))
		}
		if err != nil {
			words = append(words, err.Error())
		}
		if got := strings.Join(words, " "); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
