// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"

	"gregor/internal/base/vfs"
)

func TestGenerationSurvivesAPowerCut(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	d := openTestDir(t, mem, "/d", Events{})
	defer d.Abandon()
	for _, want := range []Generation{{BrokerEpoch: 7, Number: 1}, {BrokerEpoch: 7, Number: 2}, {BrokerEpoch: 9, Number: 3}} {
		if err := d.SetGeneration(want); err != nil {
			t.Fatal(err)
		}
		after := openTestDir(t, mem.CrashClone(func(int64) int64 { return 0 }), "/d", Events{})
		if got, err := after.Generation(); got != want || err != nil {
			t.Errorf("generation = %+v (%v), want %+v", got, err, want)
		}
		after.Abandon()
	}
	if err := vfs.WriteFileAtomic(mem, "/d/"+generationName, make([]byte, generationSize)); err != nil {
		t.Fatal(err)
	}
	if got, err := d.Generation(); err == nil {
		t.Errorf("generation of a damaged file = %+v, want an error", got)
	}
}
