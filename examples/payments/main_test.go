// SPDX-License-Identifier: Apache-2.0

package main

import (
	"slices"
	"testing"
	"time"

	"gregor/examples/internal/demotest"
	"gregor/streams/streamstest"
)

func TestTopology(t *testing.T) {
	d := streamstest.New(t, topology())
	for _, in := range morning {
		streamstest.Topic[string, Amount](d, in.topic).Send(in.order, Amount{in.cents, time.Unix(1e9, 0).Add(in.minute * time.Minute)})
		d.Crash()
	}
	for topic, want := range map[string][]string{
		"shipments": {"kettle", "rug", "vase"}, "reminders": {"chair", "lamp"}, "too-late": {"clock"},
	} {
		var got []string
		for _, r := range streamstest.Topic[[]byte, []byte](d, topic).Read() {
			got = append(got, string(r.Key))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has %v, want %v", topic, got, want)
		}
	}
}

func TestProgram(t *testing.T) {
	out := demotest.Start(t, run)
	out.Await(`shipments +rug .* paid 120.00`)
	out.Await(`reminders +lamp .* paid 0.00`)
	out.Await(`too-late +clock`)
}
