// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
)

// checkJournalDisks checks the space and the mount of gregor.journal.dir, and the mounts of the
// other directories. The causes report the speed of the journal's disk.
func checkJournalDisks(ctx context.Context, cl *kgo.Client, brokers []int32) []Finding {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	byBroker := make([][]Finding, len(brokers))
	var asking sync.WaitGroup
	for i, id := range brokers {
		asking.Go(func() { byBroker[i] = askJournalDisks(ctx, id, cl.Broker(int(id))) })
	}
	asking.Wait()
	return slices.Concat(byBroker...)
}

func askJournalDisks(ctx context.Context, id int32, broker kmsg.Requestor) (list []Finding) {
	check := fmt.Sprint("journal disk of broker ", id)
	resp, err := brokercall.Details.Send(ctx, broker, activity.DetailsRequest{JournalDisks: true})
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil // The verdict calls all disks of this broker unknown, and most brokers have no such disk.
	}
	if err != nil {
		return []Finding{unknownFinding(check, client.ErrorText(err))}
	}

	details, _ := brokercall.Details.Response(&resp.UnknownTags) // A broker that lacks this call has no such disk.
	for _, disk := range details.JournalDisks {
		f := journalDiskFinding(check, id, disk)
		f.Nodes = []int32{id}
		list = append(list, f)
	}
	for _, path := range details.EmptiedDirs {
		list = append(list, named(fmt.Sprint("directories of broker ", id), diagnose.EmptiedDirCause(id, path))...)
	}
	for _, files := range details.KafkaFiles {
		list = append(list, named(fmt.Sprint("takeover of broker ", id), diagnose.TakeoverCause(id, files))...)
	}
	return list
}

func journalDiskFinding(check string, broker int32, d activity.JournalDisk) Finding {
	if causes := diagnose.JournalDiskCauses(broker, d); len(causes) > 0 {
		return named(check, causes...)[0] // The verdict adds a lack of space, if that is not the first.
	}
	if d.Total == 0 {
		return unknownFinding(check, d.Path+" cannot be read, or its log directory "+d.LogDir+" is offline")
	}
	found := fmt.Sprintf("%s has %s of %s free", d.Path, bytesize.Text(d.Free), bytesize.Text(d.Total))
	return Finding{Check: check, State: stateOK, Found: found}
}

// checkBoundJournal tells whether a stopped node will find the journal that a log directory needs from another disk.
func checkBoundJournal(dir string) []Finding {
	check := "journal of " + dir
	j, err := storage.InspectJournal(vfs.OS(), dir)
	switch {
	case errors.Is(err, vfs.ErrLocked), errors.Is(err, fs.ErrNotExist):
		return nil // The node runs and reports its own disks, or this is no log directory.
	case err != nil:
		return []Finding{unknownFinding(check, err.Error())}
	case !j.Needed:
		return nil
	}
	return []Finding{boundJournalFinding(check, dir, j)}
}

func boundJournalFinding(check, dir string, j storage.BoundJournal) Finding {
	switch {
	case j.Problem == "":
		return Finding{Check: check, State: stateOK, Found: "the next start replays " + j.Path}
	case j.LossAccepted:
		return Finding{Check: check, State: stateWarning, Found: j.Problem + "; the loss was accepted", Do: "start the node"}
	}

	advice := "mount the journal's disk at gregor.journal.dir. Only if it is lost permanently"
	if j.LogDirAtFault {
		advice = "leave the journal in place. If the log directory is a copy, mount the current data disk. " +
			"Otherwise, to start at the risk of losing acknowledged records"
	}
	return Finding{Check: check, State: stateProblem, Found: j.Problem, Do: advice + ", run `gregor log accept-journal-loss " + dir + "`"}
}
