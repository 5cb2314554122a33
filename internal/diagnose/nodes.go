// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/descriptors"
)

const (
	minFileLimit       = 8192
	certificateWarning = 30 * day
	maxFailedLogins    = 0.2 // a second; a mistyped password stays below it
)

// CoordinatorSubject begins the subject of the cause records_lost for the state of a coordinator.
const CoordinatorSubject = "coordinator "

// FileSeverity judges the open files of a process; it is empty if they are fine. A process refuses clients before it
// has reached its limit, and under a low limit long before.
func FileSeverity(open, limit int64) Severity {
	forClients := descriptors.Limit(limit).Clients()
	switch {
	case float64(open) > min(0.8*float64(limit), 0.9*float64(forClients)):
		return Problem
	case limit < minFileLimit:
		return Warning
	}
	return ""
}

func (f *Facts) nodeCauses(now time.Time) (causes []Cause) {
	reporting := keep(f.Brokers, Broker.Reporting)
	causes = tierCauses(reporting)
	for _, b := range reporting {
		causes = append(causes, b.processCauses(now)...)
		causes = append(causes, b.refusedCertificateCauses()...)
		causes = append(causes, MemoryCauses(b.ID, b.Memory)...)
		causes = append(causes, memoryWaitCauses(b.ID, b.Memory)...)
		causes = append(causes, journalCauses(b.ID, b.JournalDisks)...)
		causes = append(causes, compactionCauses(b.ID, b.Uncleanable)...)
		causes = append(causes, expiryCauses(b.ID, b.ExpiryAwaits)...)
	}
	causes = append(causes, f.setupCauses(reporting)...)
	return slices.Concat(causes, clockCauses(reporting), clientCauses(reporting), backupCauses(reporting), schemaCauses(reporting, now),
		linkCauses(reporting), metadataLossCauses(reporting), keyCauses(reporting), grownTopicCauses(reporting),
		unfinishedCauses(reporting, now), rejectionCauses(reporting))
}

// FirstExpiry returns the listener whose certificate expires first, "" if there is none.
func (b *Broker) FirstExpiry() (listener string, at time.Time) {
	for _, name := range slices.Sorted(maps.Keys(b.Certificates)) {
		if listener == "" || b.Certificates[name].Before(at) {
			listener, at = name, b.Certificates[name]
		}
	}
	return listener, at
}

func (b *Broker) processCauses(now time.Time) (causes []Cause) {
	if listener, at := b.FirstExpiry(); listener != "" && at.Sub(now) < certificateWarning {
		when := "expires in " + Duration(at.Sub(now))
		if at.Before(now) {
			when = "has expired"
		}
		title := "The certificate of broker %d "
		advice := Say("Replace the key store of listener {}. It is read again without a restart.", Name(listener))
		if ca := b.ExpiringCAs[listener]; ca != "" {
			title = "The CA certificate of broker %d "
			advice = Say("Listener {} depends on the CA {}. Replace that CA on the nodes and their clients: see docs/guide/tls.md.",
				Name(listener), Name(ca))
		}
		c := brokerCause(CertificateEnds, b.ID, title+when, advice)
		c.Severity = problemIf(at.Before(now))
		causes = append(causes, c)
	}
	for _, c := range FileLimitCauses(fmt.Sprint("Broker ", b.ID), b.OpenFiles, b.FileLimit) {
		causes = append(causes, c.atBroker(b.ID))
	}
	if len(b.Unloaded) > 0 {
		c := brokerCause(CoordinatorFailed, b.ID, "A coordinator on broker %d cannot start",
			Say("The groups or transactions of {} wait.", Name(List(b.Unloaded))))
		c.Severity, c.partitions = Problem, b.Unloaded
		c.Command = Command("cluster status")
		causes = append(causes, c.withRemedy("The broker retries; its log has the reason."))
	}
	if len(b.StateLost) > 0 {
		c := brokerCause(RecordsLost, b.ID, "A coordinator on broker %d has lost records",
			Say("The newest state of some groups or transactions in {} is lost.", Name(List(b.StateLost))))
		c.Subject, c.partitions = CoordinatorSubject+c.Subject, b.StateLost
		c.Command = Command("cluster status")
		causes = append(causes, c.withRemedy("Check the disk. To survive the loss of a disk, set offsets.topic.replication.factor and "+
			"transaction.state.log.replication.factor to 3 before these topics are created."))
	}
	return causes
}

// FileLimitCauses judges the open files of a process, such as "Broker 2". A limit of 0 is not known.
func FileLimitCauses(process string, open, limit int64) []Cause {
	severity := FileSeverity(open, limit)
	if limit <= 0 || severity == "" {
		return nil
	}
	c := Cause{
		Kind: FileLimit, Severity: severity, Title: process + " may run out of file descriptors",
		Detail: Say("{} of {} are in use. Once {} are in use, it accepts no more clients.",
			Number(open), Number(limit), Number(descriptors.Limit(limit).Clients())),
	}
	return []Cause{c.withRemedy("Raise LimitNOFILE or ulimit -n to at least 65536, and restart it.")}
}

// OpenListenerCause takes the names or the addresses of the listeners.
func OpenListenerCause(listeners Name) Cause {
	c := Cause{
		Kind: ListenerOpen, Severity: Warning, Title: "A listener is open to everybody", Command: Command("doctor"),
		Detail: Say("Anybody who can connect to {} may read and change everything without authentication.", listeners),
	}
	return c.withRemedy("Turn on authentication and access control (docs/guide/security.md), unless you trust everybody on the network.")
}

// clientCauses are for the whole cluster, because a client meets the same on every broker.
func clientCauses(brokers []Broker) (causes []Cause) {
	var failed float64
	var throttled, open []string
	for _, b := range brokers {
		failed += b.FailedLogins
		throttled = append(throttled, b.Throttled...)
		open = append(open, b.OpenListeners...)
	}
	distinct := func(names []string) Name { return Name(List(slices.Compact(slices.Sorted(slices.Values(names))))) }
	if failed > maxFailedLogins {
		causes = append(causes, Cause{
			Kind: LoginsRefused, Severity: Warning, Title: "Clients fail to authenticate", Command: Command("clients --refused"),
			Detail: Say("About {} attempts fail each minute. The list of clients has their hosts, and the brokers' logs have the reasons.", Number(int(failed*60))),
		})
	}
	if len(throttled) > 0 {
		causes = append(causes, Cause{
			Kind: ClientsThrottled, Severity: Warning, Title: "Clients are throttled", Command: Command("quota list"),
			Detail: Say("{} exceeded a quota in the last minute.", distinct(throttled)),
		})
	}
	if len(open) > 0 {
		causes = append(causes, OpenListenerCause(distinct(open)))
	}
	return causes
}
