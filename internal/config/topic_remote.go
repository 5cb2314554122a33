// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"strings"
)

// RemoteStorageEnable is the setting that makes a topic tiered. Brokers have no default for it.
const RemoteStorageEnable = "remote.storage.enable"

// RemoteTopic says what of a topic goes to the store.
type RemoteTopic struct {
	Tiered bool
	Backup bool // backups are on, and the topic is in them
	// The rest concerns tiered topics. Values that refer to other settings are resolved; -1 is no limit.
	CopyDisabled                          bool
	LocalRetentionMs, LocalRetentionBytes int64
	CopyLagMs, CopyLagBytes               int64
}

// followsTotal, as a local retention, stands for the total one.
const followsTotal = -2

func readRemoteTopic(flag func(string) bool, long func(string) int64) RemoteTopic {
	resolve := func(name string, reference, other int64) int64 {
		if n := long(name); n != reference {
			return n
		}
		return other
	}
	r := RemoteTopic{
		Tiered: flag(RemoteStorageEnable), Backup: flag("gregor.backup"), CopyDisabled: flag("remote.log.copy.disable"),
		LocalRetentionMs:    resolve("local.retention.ms", followsTotal, long("retention.ms")),
		LocalRetentionBytes: resolve("local.retention.bytes", followsTotal, long("retention.bytes")),
	}
	r.CopyLagMs = resolve("remote.copy.lag.ms", -1, r.LocalRetentionMs)
	r.CopyLagBytes = resolve("remote.copy.lag.bytes", -1, r.LocalRetentionBytes)
	return r
}

// IsTiered tells whether a value of RemoteStorageEnable turns tiering on.
func IsTiered(value string) bool { return IsTrue(value) }

// settingValues are all settings of a topic, each of which is valid by itself.
type settingValues map[string]string

func (v settingValues) flag(name string) bool { return IsTrue(v[name]) }

func (v settingValues) long(name string) int64 {
	n, _ := Integer(v[name]) // The value was checked.
	return n
}

// validateTiering checks the settings of a tiered topic together, in the order of Kafka's LogConfig.
func (b *Broker) validateTiering(v settingValues) error {
	if !v.flag(RemoteStorageEnable) {
		return nil
	}
	if !b.Tier.Enabled {
		return errors.New("tiered storage is off: set remote.log.storage.system.enable=true on all brokers and controllers, " +
			"and gregor.tier.url on the brokers")
	}
	if strings.Contains(v["cleanup.policy"], "compact") {
		return errors.New("a tiered topic cannot be compacted: cleanup.policy must be delete or empty")
	}
	if err := v.checkLocalRetention(); err != nil {
		return err
	}
	r := readRemoteTopic(v.flag, v.long)
	for _, x := range []struct {
		unit  string
		local int64
	}{{"bytes", r.LocalRetentionBytes}, {"ms", r.LocalRetentionMs}} {
		lag, local, total := "remote.copy.lag."+x.unit, "local.retention."+x.unit, "retention."+x.unit
		if x.local >= 0 && v.long(lag) > x.local {
			return &ValueError{lag, v[lag], fmt.Sprintf("must be at most %s, which is %d", local, x.local)}
		}
		if r.CopyDisabled && x.local != v.long(total) {
			return &ValueError{local, v[local], "must be -2 or equal to " + total + ", because remote.log.copy.disable keeps new records local"}
		}
	}
	return nil
}

// checkDefaultCopyLag refuses defaults by which a segment would be uploaded only after its local retention has ended.
func (b *Broker) checkDefaultCopyLag() error {
	refuse := func(unit string, lag, local int64) error {
		return &ValueError{"log.remote.copy.lag." + unit, fmt.Sprint(lag), fmt.Sprintf("must be at most log.local.retention.%s, which is %d", unit, local)}
	}
	switch r := b.TopicDefaults.Remote; {
	case !b.Tier.Enabled:
	case r.LocalRetentionMs >= 0 && r.CopyLagMs > r.LocalRetentionMs:
		return refuse("ms", r.CopyLagMs, r.LocalRetentionMs)
	case r.LocalRetentionBytes >= 0 && r.CopyLagBytes > r.LocalRetentionBytes:
		return refuse("bytes", r.CopyLagBytes, r.LocalRetentionBytes)
	}
	return nil
}

// checkLocalRetention refuses a local retention above the total one.
func (v settingValues) checkLocalRetention() error {
	for _, total := range []string{"retention.bytes", "retention.ms"} {
		name := "local." + total
		if local, limit := v.long(name), v.long(total); limit >= 0 && (local == -1 || local > limit) {
			return &ValueError{name, v[name], fmt.Sprintf("must be -2, or between 0 and %s, which is %d", total, limit)}
		}
	}
	return nil
}

// ValidateTieringChange checks what ValidateTopic cannot: the topic's name, and the step from its old settings.
func ValidateTieringChange(topic string, settings, old map[string]string) error {
	now := settingValues(settings)
	switch {
	case now.flag(RemoteStorageEnable) && IsInternal(topic):
		// Differs from Kafka, which accepts the setting and ignores it.
		return errors.New("an internal topic cannot be tiered")
	case IsTiered(old[RemoteStorageEnable]) && !now.flag(RemoteStorageEnable) && !now.flag("remote.log.delete.on.disable"):
		return errors.New("turning tiering off deletes the records that only the store has. To do that, set " +
			"remote.storage.enable=false,remote.log.delete.on.disable=true. To keep them and stop uploading, set " +
			"remote.storage.enable=true,remote.log.copy.disable=true")
	}
	return nil
}
