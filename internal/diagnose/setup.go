// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/bytesize"
	"gregor/internal/diagnose/activity"
)

// These kinds lie in the settings of the nodes. They are always warnings, because a restart is as safe as ever and is often
// the remedy. Brokers report their facts, and doctor also asks for them, which works with Kafka too.
const (
	InternalTopicBlocked  Kind = "internal_topic_blocked"
	SessionTimeoutsDiffer Kind = "session_timeouts_differ"
	JournalDiskUnsuitable Kind = "journal_disk_unsuitable"
	DirectoryEmptied      Kind = "directory_emptied"
	TakeoverUnfinished    Kind = "takeover_unfinished"
	FilesExposed          Kind = "files_exposed"
)

// SetupKinds lists those kinds.
var SetupKinds = []Kind{
	InternalTopicBlocked, SessionTimeoutsDiffer, JournalDiskUnsuitable, DirectoryEmptied, TakeoverUnfinished, FilesExposed,
}

// setupCauses takes the brokers that report.
func (f *Facts) setupCauses(brokers []Broker) (causes []Cause) {
	type identity struct {
		kind    Kind
		subject string
	}
	seen := map[identity]bool{}
	for _, b := range brokers {
		causes = append(causes, b.ownSetupCauses()...)

		// Fenced brokers get replicas too, so an outage is no reason to lower a replication factor.
		for _, c := range sharedSetupCauses(b.Setup, len(f.Brokers)) {
			if id := (identity{c.Kind, c.Subject}); !seen[id] {
				seen[id] = true
				causes = append(causes, c)
			}
		}
	}
	return causes
}

// sharedSetupCauses returns the faults that several brokers report alike.
func sharedSetupCauses(s activity.Setup, brokers int) []Cause {
	causes := append(SessionCauses(s.Sessions), missingNodeCauses(s.Founded)...)
	for _, t := range s.AbsentTopics {
		causes = append(causes, BlockedTopicCauses(t, brokers)...)
	}
	for _, t := range s.ServiceTopics {
		causes = append(causes, ServiceTopicCauses(t)...)
	}
	for _, d := range s.BlockedDeadLetters {
		causes = append(causes, DeadLettersCause(d))
	}
	for _, l := range s.ExposedListeners {
		causes = append(causes, ExposedServiceCause(l))
	}
	return causes
}

func (b Broker) ownSetupCauses() []Cause {
	causes, name := ServiceCauses(b.ID, b.FailedServices), fmt.Sprint("broker ", b.ID)
	for _, path := range b.EmptiedDirs {
		// While replicas still miss the directory, DirectoryMissing says more.
		if !slices.ContainsFunc(b.MissingDirs, func(d activity.MissingDir) bool { return d.Path == path }) {
			causes = append(causes, EmptiedDirCause(b.ID, path))
		}
	}
	for _, path := range b.TakenOver {
		// The cause of a disk that lacks space already recommends the end of the takeover.
		if !slices.ContainsFunc(b.Disks, func(d Disk) bool { return d.Path == path && d.lacksSpace() }) {
			causes = append(causes, TakeoverCause(b.ID, activity.KafkaFiles{Dir: path, Bytes: activity.Unknown}))
		}
	}
	if b.ExposedFiles > 0 {
		causes = append(causes, ExposedFilesCause(name, Count(b.ExposedFiles, "path")+" that gregor doctor names").atBroker(b.ID))
	}
	if b.FullSharePartitions > 0 {
		causes = append(causes, FullSharesCause(name, b.FullSharePartitions).atBroker(b.ID))
	}
	if b.RepairedLogs > 0 {
		causes = append(causes, RepairedCause(Count(b.RepairedLogs, "partition")+" on "+name).atBroker(b.ID))
	}
	if len(b.ForeignFolders) > 0 {
		causes = append(causes, foreignFoldersCause(b.ID, b.ForeignFolders))
	}
	return causes
}

func foreignFoldersCause(broker int32, folders []activity.ForeignFolder) Cause {
	var partitions, paths []string
	for _, f := range folders {
		partitions, paths = append(partitions, fmt.Sprintf("%s-%d", f.Topic, f.Partition)), append(paths, f.Path)
	}

	c := brokerCause(LogsKept, broker, "Broker %d keeps the folder of another topic or partition",
		Say("The files in the place of {} belong to another topic, such as a deleted one, or to another partition. "+
			"No client can read their records, which are now in {}.",
			Name(List(slices.Compact(slices.Sorted(slices.Values(partitions))))), Name(List(paths))))
	return c.withRemedy("Read the files with gregor kafka-dump-log, write the records again that are needed, and then remove those folders.")
}

// RestrictedSetup returns a copy without what is not visible. Brokers apply it to their reports, and the console to its facts.
func RestrictedSetup(s activity.Setup, v Visible) activity.Setup {
	if !v.Settings { // These tell how a node is configured, and where it is unprotected.
		s.ExposedFiles, s.ExposedListeners = 0, nil
		s.ServiceTopics, s.BlockedDeadLetters = nil, nil
		s.RefusedCertificates = withoutReasons(s.RefusedCertificates)
	}
	s.ForeignFolders = keep(s.ForeignFolders, func(f activity.ForeignFolder) bool { return v.Topic(f.Topic) })
	s.ServiceTopics = keep(s.ServiceTopics, func(t activity.ServiceTopic) bool { return v.Topic(t.Topic) })
	s.BlockedDeadLetters = keep(s.BlockedDeadLetters, func(d activity.DeadLetters) bool { return v.Group(d.Group) && v.Topic(d.Topic) })

	s.FailedServices = slices.Clone(s.FailedServices)
	for i, service := range s.FailedServices {
		if len(keep(service.Topics, v.Topic)) < len(service.Topics) {
			s.FailedServices[i] = activity.Service{Name: service.Name, Problem: activity.HiddenProblem}
		}
	}
	return s
}

// BlockedTopicCauses returns a cause if a topic needs more replicas than there are registered brokers.
func BlockedTopicCauses(t activity.AbsentTopic, brokers int) []Cause {
	if t.Factor <= brokers {
		return nil
	}
	c := Cause{
		Kind: InternalTopicBlocked, Severity: Warning, Subject: t.Topic, Title: "The internal topic " + t.Topic + " cannot be created",
		Detail: Say("{} is {}, and the cluster has {}. The groups or transactions that need the topic wait.",
			Name(t.Setting), t.Factor, Count(brokers, "broker")),
	}
	return []Cause{c.withRemedy("Start more brokers, or set {} to {}.", Name(t.Setting), brokers)}
}

// SessionCauses returns a cause if the controllers' timeouts differ. A broker's lease has the length that the
// last controller has granted, so a successor with a shorter session can fence the broker earlier.
func SessionCauses(sessions map[int32]time.Duration) []Cause {
	if len(slices.Compact(slices.Sorted(maps.Values(sessions)))) < 2 {
		return nil
	}

	ids := slices.Sorted(maps.Keys(sessions))
	var values []string
	for _, id := range ids {
		values = append(values, fmt.Sprintf("%d on node %d", sessions[id].Milliseconds(), id))
	}
	c := Cause{
		Kind: SessionTimeoutsDiffer, Severity: Warning, Nodes: ids, Title: "The controllers differ in broker.session.timeout.ms",
		Detail: Say("The setting is {}. After a change of the active controller, a broker that was replaced can serve stale offsets.",
			strings.Join(values, ", ")),
	}
	return []Cause{c.withRemedy("Set the same value on all controllers, and restart those that you have changed.")}
}

// EmptiedDirCause is that of a directory without a new disk. Brokers before 0.12 also report one whose disk was replaced.
func EmptiedDirCause(broker int32, path string) Cause {
	c := brokerCause(DirectoryEmptied, broker, "A directory of broker %d has lost its contents",
		Say("{} was missing or empty when the broker started.", Name(path)))
	c.Subject += ":" + path
	return c.withRemedy("If its disk is not mounted, stop the broker and mount it. " +
		"If the directory is to stay where it is now, this warning ends with the next start.")
}

// TakeoverCause warns that the disk fills up in spite of retention. Only doctor has the sizes, which take a walk through the files.
func TakeoverCause(broker int32, f activity.KafkaFiles) Cause {
	c := brokerCause(TakeoverUnfinished, broker, "The takeover of broker %d is not finished", Say("{} still has Kafka's files.", Name(f.Dir)))
	if f.Bytes != activity.Unknown {
		c.Detail = Say("Kafka's files in {} hold {}, of which Gregor no longer needs {}.", Name(f.Dir), bytesize.Text(f.Bytes), bytesize.Text(f.Unshared))
	}
	c.Subject += ":" + f.Dir
	c.Command = Command("takeover finish --dry-run")
	return c.withRemedy("Deleted records free no space until you give up the way back to Kafka: run {} on that node.",
		Name("gregor takeover finish"))
}

// ExposedFilesCause takes the name of a node, such as "broker 2".
func ExposedFilesCause(node, path string) Cause {
	c := Cause{
		Kind: FilesExposed, Severity: Warning, Title: "Files of " + node + " are open to all users", Command: Command("doctor"),
		Detail: Say("Every user of its machine can read the records or credentials in {}.", path),
	}
	return c.withRemedy("Remove their access with {}. Users who need it can get it through the file's group.", Name("chmod o-rwx"))
}
