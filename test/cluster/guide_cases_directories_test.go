// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"os"
	"strings"

	"gregor/internal/testing/assert"
)

func directoryProcedures() []procedure {
	return []procedure{
		{
			name: "UnmountedVolume", sections: []string{"disk-failures.md#Bring the disk back"},
			prepare: func(r *rehearsal) { r.replace("mount /disk2", "rm -r disk2 && mv volume disk2") },
			steps: []step{
				onNode(3), acted(startWithoutSecondDisk), crashOf(1), typed(stopService), typed("mount /disk2"), typed(startService),
				finalCheck(), acted(func(r *rehearsal) { r.checkClicks(1, 2) }),
			},
		},
		{
			name: "MovedFolders", sections: []string{"disk-failures.md#Adopt partition folders that you have moved"},
			steps: []step{
				onNode(3), acted(startWithoutSecondDisk), acted(moveFolderToNewDisk), crashOf(1),
				typed("adopt-logs 3").printing("the logs are adopted"), finalCheck(), acted(func(r *rehearsal) { r.checkClicks(1, 2) }),
			},
		},
		{
			name: "LostVolume", sections: []string{"disk-failures.md#Accept the loss of a directory"},
			steps: []step{
				onNode(3), acted(startWithoutSecondDisk), typed("--dry-run").printing("clicks-0 starts again"), crashOf(1),
				typed("accept-directory-loss 3").printing("the loss is accepted"), finalCheck(),
				checked("echo 3 | gregor produce clicks", ""), acted(func(r *rehearsal) { r.checkClicks(3) }),
			},
		},
	}
}

func moveFolderToNewDisk(r *rehearsal) {
	r.host.stop()
	r.must("mv volume/clicks-0 disk2")
	r.site.boot(r.host)
	r.until("gregor cluster status", "has found logs of 1 partition")
}

// startWithoutSecondDisk puts the only replica of clicks on a second disk of node 3, and restarts the node without that disk.
func startWithoutSecondDisk(r *rehearsal) {
	r.host.stop()
	r.host.settings = append(r.host.settings, "log.dirs="+r.host.data+","+r.path("disk2"))
	r.site.boot(r.host)
	r.site.awaitHealthy()
	r.createTopic("clicks", "3", "min.insync.replicas=1")
	r.must("seq 2 | gregor produce clicks && test -d disk2/clicks-0")

	r.host.stop()
	_, id, _ := strings.Cut(string(assert.Must(os.ReadFile(r.path("disk2/meta.properties")))), "directory.id=")
	r.replace("mC3dY0yQRn2hV1oZk8Xw4A", strings.TrimSpace(id))
	r.must("mv disk2 volume && mkdir disk2")
	r.site.boot(r.host)
	r.until("gregor cluster status", "disk2 is missing")
}
