// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"testing"

	"gregor/internal/testing/assert"
)

func TestRebalanceProtocols(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]string{
		"classic": "false false", "classic , streams": "false true", "consumer,share,classic": "true false",
	} {
		b := mustLoad(t, "group.coordinator.rebalance.protocols="+list+"\n", Options{}).Broker()
		assert.Equal(t, "consumer and streams groups with "+list, fmt.Sprint(b.Consumer.Enabled, b.Streams.Enabled), want)
	}
	b := mustLoad(t, "", Options{}).Broker()
	assert.Equal(t, "both are on by default", b.Consumer.Enabled && b.Streams.Enabled, true)
}

func TestAssignorsByClassName(t *testing.T) {
	t.Parallel()
	const classes = "org.apache.kafka.coordinator.group."
	s := mustLoad(t, "group.consumer.assignors="+classes+"assignor.RangeAssignor, uniform\n"+
		"group.streams.assignors="+classes+"streams.assignor.StickyTaskAssignor\n", Options{})
	assert.Equal(t, "assignors", fmt.Sprint(s.Broker().Consumer.Assignors), "[range uniform]")
	assert.Equal(t, "default of a group", s.Broker().groupDefaults["streams.assignor.name"], "sticky")
	assert.NoError(t, s.ValidateGroup(map[string]string{"streams.assignor.name": "sticky"}))

	for _, class := range []string{"com.example.Assignor", classes + "streams.assignor.StickyTaskAssignor"} {
		if _, err := load(t, "group.consumer.assignors="+class+"\n", Options{}); err == nil {
			t.Errorf("%s is accepted as an assignor of consumer groups", class)
		}
	}
}

func TestGroupIsRefusedOnlyForItsOwnIntervals(t *testing.T) {
	t.Parallel()
	s := mustLoad(t, "group.streams.session.timeout.ms=3000\n", Options{}) // It is below the heartbeat interval, which is a warning.
	assert.NoError(t, s.ValidateGroup(map[string]string{"share.auto.offset.reset": "earliest"}))

	for name, want := range map[string]string{
		"consumer.session.timeout.ms":   "consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive.",
		"streams.heartbeat.interval.ms": "streams.session.timeout.ms must be greater than streams.heartbeat.interval.ms",
	} {
		assert.Equal(t, name, fmt.Sprint(s.ValidateGroup(map[string]string{name: "5000"})), want)
	}
}
