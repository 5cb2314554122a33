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

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/cli/command"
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
		f := journalDiskFinding(check, disk)
		f.Nodes = []int32{id}
		list = append(list, f)
	}
	for _, path := range details.EmptiedDirs {
		list = append(list, emptiedDirFinding(id, path))
	}
	for _, files := range details.KafkaFiles {
		list = append(list, kafkaFilesFinding(id, files))
	}
	return list
}

// kafkaFilesFinding is a warning, because the disk fills up in spite of retention until the takeover is finished.
func kafkaFilesFinding(broker int32, f activity.KafkaFiles) Finding {
	return Finding{
		Check: fmt.Sprint("takeover of broker ", broker), State: stateWarning, Nodes: []int32{broker},
		Found: fmt.Sprintf("Kafka's files in %s hold %s, of which Gregor no longer needs %s",
			command.EscapeControls(f.Dir), command.SizeText(f.Bytes), command.SizeText(f.Unshared)),
		Do: "deleted records free no space until you give up the way back to Kafka: run gregor takeover finish on that node",
	}
}

// emptiedDirFinding lasts until the broker's next start, because an unmounted volume looks like a
// replaced disk once the replicas are copied.
func emptiedDirFinding(broker int32, path string) Finding {
	return Finding{
		Check: fmt.Sprint("directories of broker ", broker), State: stateWarning, Nodes: []int32{broker},
		Found: command.EscapeControls(path) + " was missing or empty when the broker started",
		Do:    "if its disk is not mounted, stop the broker and mount it. If you have replaced the disk, this warning ends with the next start",
	}
}

func journalDiskFinding(check string, d activity.JournalDisk) Finding {
	f := Finding{Check: check, State: stateWarning}
	f.Found = fmt.Sprintf("%s has %s of %s free", d.Path, command.SizeText(d.Free), command.SizeText(d.Total))
	switch {
	case d.InMemory && !d.SharesDataDisk:
		f.Found = d.Path + " is on a RAM disk, so a power cut or a reboot after a crash loses acknowledged records"
		f.Do = "stop the broker cleanly, and then set gregor.journal.dir to a persistent disk or remove that setting"
	case d.Total == 0:
		return unknownFinding(check, d.Path+" cannot be read, or its log directory "+d.LogDir+" is offline")
	case d.SharesDataDisk:
		f.Found = d.Path + " is on the same file system as " + d.LogDir + ", which still writes records twice"
		f.Do = "stop the broker cleanly, and then mount another disk at gregor.journal.dir or remove that setting"
	case d.NoInodes:
		f.Found += ", but it has run out of inodes"
		f.Do = "remove files from that volume. If the journal cannot grow, writes are still durable, but slower"
	case d.LacksSpace():
		f.Kind = diagnose.JournalSpaceLow
		f.Do = "keep " + command.SizeText(d.Wanted) + " free there. Without space for the journal, writes are still durable, but slower"
	default:
		f.State = stateOK
	}
	return f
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
