// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
)

func TestServers(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]bool{
		"/usr/bin/gregor server": true, "gregor kafka-server-start a.properties": true, "bin/kafka-server-start.sh a.properties": true,
		"gregor topic list": false, "vim server.properties": false, "gregor": false,
	} {
		if got := isServer(strings.Fields(line)); got != want {
			t.Errorf("%s: %t", line, got)
		}
	}
	s, err := parseServerArgs(&Env{Out: io.Discard}, []string{"-daemon", "a.properties", "--override", "a=b", "--override", "c=d"})
	if err != nil || !s.daemon || s.file != "a.properties" || !slices.Equal(s.overrides, []string{"a=b", "c=d"}) {
		t.Errorf("%+v, %v", s, err)
	}
}

// Whoever asks what kafka-server-stop does, stops nothing. Only the reading of the
// arguments is tested: the tool itself ends every server on this machine.
func TestHelpStopsNoServer(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"": "  false", "--help": "  true", "--node-id=3 -h": " 3 true",
		"--process-role=broker": "broker  false", "config/server.properties": "  false",
	} {
		role, node, help := serversToStop(strings.Fields(line))
		if got := fmt.Sprint(role, " ", node, " ", help); got != want {
			t.Errorf("%q: %q, want %q", line, got, want)
		}
	}
}
