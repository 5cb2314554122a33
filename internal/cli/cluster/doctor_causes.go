// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/cli/command"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
)

// Programs read the names of checks, so those that were released stay.
const (
	partitionsCheck = "partitions"
	recordsCheck    = "damaged records"
	filesCheck      = "file limit"
)

// checkOf returns the name of the check that prints a cause, unless the check gives one to named.
func checkOf(c diagnose.Cause) string {
	switch c.Kind {
	case diagnose.DiskFailed, diagnose.DiskFull, diagnose.DiskNearlyFull:
		return "disk of broker " + strings.Replace(c.Subject, ":", ", ", 1)
	case diagnose.ConnectorFailed, diagnose.ConnectorStalled, diagnose.ConnectorBehind, diagnose.ConnectorNameShared,
		diagnose.ConnectorNeedsAdministrator:
		return "connector " + c.Subject
	case diagnose.JavaPluginsDiffer:
		return "Java plug-in " + c.Subject
	case diagnose.InternalTopicBlocked:
		return "internal topic " + c.Subject
	case diagnose.ServiceExposed:
		service, _, _ := strings.Cut(c.Subject, " ")
		return service
	case diagnose.ListenerOpen:
		return "access"
	case diagnose.SharePartitionsFull:
		return "share groups"
	default:
		return string(c.Kind)
	}
}

// section prints some kinds of causes under the released names of their checks, and a line for what is in order. It
// decides only on words: each of its causes becomes a finding, with the state that the judge has given it.
type section struct {
	kinds    []diagnose.Kind
	findings func(*observe.Snapshot, []diagnose.Cause) []Finding
	// aspect is what must be known for its lines that say ok.
	aspect diagnose.Aspect
}

// sections need no row for a new kind, whose check has the name of the kind.
var sections = []section{
	{kinds: []diagnose.Kind{diagnose.DiskFailed, diagnose.DiskFull, diagnose.DiskNearlyFull}, findings: diskFindings},
	{
		kinds: []diagnose.Kind{
			diagnose.RecordsDamaged, diagnose.RecordsTruncated, diagnose.RecordsLost, diagnose.RecordsMissing, diagnose.CoordinatorFailed,
		},
		findings: recordFindings, aspect: diagnose.OfRecords,
	},
	{kinds: []diagnose.Kind{diagnose.NoLeader, diagnose.ReplicaBehind}, findings: partitionFindings, aspect: diagnose.OfPartitions},
	{kinds: []diagnose.Kind{diagnose.MemoryFull}, findings: memoryFindings},
	{kinds: []diagnose.Kind{diagnose.FileLimit}, findings: fileFindings, aspect: diagnose.OfFiles},
	{
		kinds: []diagnose.Kind{
			diagnose.ListenerOpen, diagnose.ServiceExposed, diagnose.InternalTopicBlocked, diagnose.SharePartitionsFull,
		},
		findings: func(_ *observe.Snapshot, causes []diagnose.Cause) []Finding { return findingsOf(causes...) },
	},
	{
		kinds: []diagnose.Kind{
			diagnose.ConnectorFailed, diagnose.ConnectorStalled, diagnose.ConnectorBehind, diagnose.ConnectorNeedsAdministrator,
		},
		findings: connectorFindings,
	},
}

// unknownChecks names the check of each aspect.
var unknownChecks = map[diagnose.Aspect]string{
	diagnose.OfEverything: "controllers, store and groups", diagnose.OfRecords: recordsCheck, diagnose.OfFiles: filesCheck,
}

// verdictFindings prints the verdict on a snapshot. own are the findings of doctor's own checks, and
// omitted are the kinds that only those checks report.
func verdictFindings(s *observe.Snapshot, own []Finding, omitted ...diagnose.Kind) (list []Finding) {
	v := s.Verdict()
	for _, u := range v.Unknown {
		list = append(list, findingOfUnknown(u))
	}
	if s.Err != nil {
		return list
	}

	unknown := slices.Concat(own, list)
	rest := slices.DeleteFunc(v.Causes, func(c diagnose.Cause) bool {
		return slices.Contains(omitted, c.Kind) || findingOf(c).isAmong(own)
	})
	for _, section := range sections {
		isOwn := func(c diagnose.Cause) bool { return slices.Contains(section.kinds, c.Kind) }
		found := section.findings(s, slices.DeleteFunc(slices.Clone(rest), func(c diagnose.Cause) bool { return !isOwn(c) }))
		rest = slices.DeleteFunc(rest, isOwn)

		check := cmp.Or(unknownChecks[section.aspect], string(section.aspect))
		if slices.ContainsFunc(unknown, func(f Finding) bool { return f.Unknown && f.Check == check }) {
			found = slices.DeleteFunc(found, func(f Finding) bool { return f.State == stateOK })
		}
		list = append(list, found...)
	}
	return append(list, limited(findingsOf(rest...))...)
}

// isAmong tells whether one of the findings is about the same cause. One without a subject covers all of its kind and nodes.
func (f Finding) isAmong(list []Finding) bool {
	return f.Kind != "" && slices.ContainsFunc(list, func(other Finding) bool {
		return other.Kind == f.Kind && slices.Equal(other.Nodes, f.Nodes) && (other.subject == "" || other.subject == f.subject)
	})
}

// findingOf has the state problem only for a problem of the cluster, because scripts take doctor's exit status for the
// state of the brokers, which a stuck application does not change.
func findingOf(c diagnose.Cause) Finding {
	found, do := c.Advice()
	f := Finding{
		Check: command.EscapeControls(checkOf(c)), State: stateWarning, Kind: c.Kind, Nodes: c.Nodes, subject: c.Subject,
		Found: command.EscapeControls(c.Title + ". " + found), Do: command.EscapeControls(do),
	}
	if c.IsClusterProblem() {
		f.State = stateProblem
	}
	return f
}

func findingOfUnknown(u diagnose.Unknown) Finding {
	check := cmp.Or(unknownChecks[u.Aspect], string(u.Aspect))
	switch {
	case u.Aspect == diagnose.OfDisks:
		return unknownFinding("disks of "+namedBrokers(u.Nodes), u.Reason)
	case len(u.Nodes) > 0:
		return unknownFinding(check, namedBrokers(u.Nodes)+": "+u.Reason)
	}
	return unknownFinding(check, u.Reason)
}

// limited keeps maxListed findings, the problems first, and counts the others.
func limited(list []Finding) []Finding {
	if len(list) <= maxListed {
		return list
	}

	slices.SortStableFunc(list, func(a, b Finding) int { return strings.Compare(a.State, b.State) }) // "problem" is before "warning".
	more := Finding{Check: "further findings", State: list[maxListed].State, Found: fmt.Sprintf("%d are not listed", len(list)-maxListed)}
	return append(list[:maxListed], more)
}

func findingsOf(causes ...diagnose.Cause) (list []Finding) {
	for _, c := range causes {
		list = append(list, findingOf(c))
	}
	return list
}

// named returns the findings of causes under one name.
func named(check string, causes ...diagnose.Cause) (list []Finding) {
	for _, c := range causes {
		f := findingOf(c)
		f.Check = command.EscapeControls(check)
		list = append(list, f)
	}
	return list
}

// diskFindings has no line that says ok for a disk that hangs or is slow, however much of it is free.
func diskFindings(s *observe.Snapshot, causes []diagnose.Cause) (list []Finding) {
	list = findingsOf(causes...)
	for _, b := range s.Facts.Brokers {
		for _, d := range b.Disks {
			check := command.EscapeControls(fmt.Sprintf("disk of broker %d, %s", b.ID, d.Path))
			switch kind, _ := b.DiskState(d); {
			case b.Fenced || b.Silent || (kind != "" && kind != diagnose.DiskCordoned):
			case d.Total <= 0:
				list = append(list, unknownFinding(check, "the broker does not report its free space"))
			default:
				list = append(list, diskFinding(check, uint64(max(d.Free, 0)), uint64(d.Total)))
			}
		}
	}
	return list
}

// partitionFindings begins with a count of the unhealthy partitions, which are symptoms of causes of many kinds.
func partitionFindings(s *observe.Snapshot, causes []diagnose.Cause) []Finding {
	leaderless, belowMin := 0, 0
	for _, p := range s.Facts.Partitions {
		if p.Leader < 0 {
			leaderless++
		} else if p.BelowMinISR {
			belowMin++
		}
	}

	all := s.Facts.PartitionCount
	f := Finding{Check: partitionsCheck, State: stateProblem, Do: "find the broker that is slow or down with gregor cluster status"}
	switch {
	case leaderless > 0:
		f.Found = fmt.Sprintf("without a leader: %d of %d", leaderless, all)
		f.Do = "start the brokers that have their replicas, and check their logs for failed log directories"
	case belowMin > 0:
		f.Found = fmt.Sprintf("below min.insync.replicas, so that acks=all is refused: %d of %d", belowMin, all)
	case len(s.Facts.Partitions) > 0:
		f.State, f.Found = stateWarning, fmt.Sprintf("with replicas that lag: %d of %d", len(s.Facts.Partitions), all)
	default:
		f = Finding{Check: partitionsCheck, State: stateOK, Found: fmt.Sprintf("%d, all with a leader and in sync", all)}
	}
	return append([]Finding{f}, named(partitionsCheck, causes...)...)
}

func fileFindings(s *observe.Snapshot, causes []diagnose.Cause) []Finding {
	known := slices.DeleteFunc(slices.Clone(s.Facts.Brokers), func(b diagnose.Broker) bool { return !b.Reporting() || b.FileLimit <= 0 })
	if len(causes) > 0 || len(known) == 0 {
		return named(filesCheck, causes...)
	}

	b := slices.MinFunc(known, func(a, b diagnose.Broker) int { return cmp.Compare(a.FileLimit-a.OpenFiles, b.FileLimit-b.OpenFiles) })
	found := fmt.Sprintf("%d files may be open in broker %d, %d are open", b.FileLimit, b.ID, b.OpenFiles)
	if len(known) > 1 {
		found += "; no broker has fewer left"
	}
	return []Finding{{Check: filesCheck, State: stateOK, Found: found}}
}

// connectorFindings leaves out the titles, which would repeat the names of the checks.
func connectorFindings(_ *observe.Snapshot, causes []diagnose.Cause) (list []Finding) {
	for _, c := range causes {
		f := findingOf(c)
		f.Found = command.EscapeControls(c.Detail.String())
		list = append(list, f)
	}
	return list
}
