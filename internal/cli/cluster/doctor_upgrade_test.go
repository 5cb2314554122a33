// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/broker/meta"
)

func TestDoctorNamesWhatAnUpgradeChanges(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("connect-configs", 1)
	b.Topic("connect-status", 1)
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()

	const sink = `"sql-sink","connection.password":"canary"`
	for name, c := range map[string][2]string{
		"named":    {sink + `,"gregor.behaviour":"0.2"`, `"0.10.0"`},
		"recorded": {sink, `"0.10.0","behaviour":"0.2"`},
		"lost":     {sink, `"0.10.0","behaviour":"unknown"`},
		"upgraded": {sink + `,"gregor.behaviour":"0.3"`, `"0.10.0","behaviour":"0.2"`},
		"java":     {sink, `"10.8.0"`},
	} {
		config := kgo.KeyStringRecord("connector-"+name, `{"properties":{"connector.class":`+c[0]+`}}`)
		config.Topic = "connect-configs"
		status := kgo.KeyStringRecord("status-connector-"+name, `{"state":"RUNNING","version":`+c[1]+`}`)
		status.Topic = "connect-status"
		if err := cl.ProduceSync(t.Context(), config, status).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}

	all, err := kadm.NewClient(cl).ListTopics(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(checkConnectUpgrade(t.Context(), cl, all))

	for pattern, want := range map[string]bool{
		`named problem [^}]*upgrade.md`:    true,
		`recorded problem [^}]*upgrade.md`: true,
		`lost|upgraded|java|canary`:        false,
	} {
		if regexp.MustCompile(pattern).MatchString(got) != want {
			t.Errorf("want a match of %s: %v, in %s", pattern, want, got)
		}
	}
}

func TestDoctorNamesTheCommandThatRaisesALowLevel(t *testing.T) {
	t.Parallel()
	got := fmt.Sprint(lowLevelFindings(meta.BaseLevel - 1))
	if !regexp.MustCompile(`warning .* --feature gregor.version=13`).MatchString(got) {
		t.Errorf("got %s, want a warning with the command", got)
	}
	if got := lowLevelFindings(meta.BaseLevel); got != nil {
		t.Errorf("got %v at the level, want nothing", got)
	}
}
