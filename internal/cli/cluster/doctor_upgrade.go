// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/cli/command"
	"gregor/internal/client"
)

const readUpgradeGuide = "see the page Upgrading of the guide"

// runningRelease is what the brokers' gregor.version says about them. All levels are 0 in Kafka.
type runningRelease struct {
	supported int16 // by the oldest broker that responds
	finalized int16
	// levels has the highest level that each broker supports, and 0 for a broker that does not respond.
	levels map[int32]int16
}

// checkUpgrade names what this program would change if it replaced the one that runs the cluster. It only reads.
func checkUpgrade(parent context.Context, e *command.Env, cl *kgo.Client, all kadm.TopicDetails) []Finding {
	ctx, cancel := context.WithTimeout(parent, command.RequestTimeout)
	defer cancel()

	release, err := findRelease(ctx, cl)
	if err != nil {
		return []Finding{upgradeUnknown("the brokers' release", err)}
	}

	if release.supported == 0 {
		return nil
	}

	releases := askReleases(ctx, cl, release.levels)
	list := upgradePageFindings(releases)
	if release.supported == 1 {
		list = append(list, checkZeroRetention(ctx, cl, all)...)
	}
	if release.supported == 2 {
		list = append(list, Finding{
			Check: "upgrade", State: stateWarning, Do: readUpgradeGuide,
			Found: "a broker runs 0.2. Afterwards only a whole log directory is a valid copy, --secure closes the data to other " +
				"local users, OAuth tokens that leave out their groups are refused, and connectors cannot use the server's own files",
		})
	}
	list = append(list, checkIgnoredSettings(ctx, cl, all, releases)...)
	if e.Plugins != nil {
		list = append(list, checkConnectUpgrade(ctx, cl, all)...)
	}
	return list
}

func upgradeUnknown(what string, err error) Finding {
	return Finding{
		Check: "upgrade", State: stateWarning, Do: readUpgradeGuide, Unknown: true,
		Found: fmt.Sprintf("its effect is unknown, because %s cannot be read: %s", what, client.ErrorText(err)),
	}
}

// findRelease fails only if no broker responds. Other checks report those that do not.
func findRelease(ctx context.Context, cl *kgo.Client) (r runningRelease, failure error) {
	cluster, err := kadm.NewClient(cl).BrokerMetadata(ctx)
	if err != nil {
		return r, err
	}

	r.levels = map[int32]int16{}
	for _, id := range cluster.Brokers.NodeIDs() {
		r.levels[id] = 0
		resp, err := askVersions(ctx, cl.Broker(int(id)))
		if err != nil {
			failure = err
			continue
		}

		for _, f := range resp.SupportedFeatures {
			if f.Name == meta.GregorVersion {
				r.levels[id] = f.MaxVersion
				r.supported = min(cmp.Or(r.supported, f.MaxVersion), f.MaxVersion)
			}
		}
		for _, f := range resp.FinalizedFeatures {
			if f.Name == meta.GregorVersion {
				r.finalized = max(r.finalized, f.MaxVersionLevel)
			}
		}
	}

	if r.supported > 0 {
		return r, nil
	}
	return r, failure
}

func askVersions(ctx context.Context, b *kgo.Broker) (*kmsg.ApiVersionsResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()

	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "gregor", "1"
	resp, err := req.RequestWith(ctx, b)
	if err != nil {
		return nil, err
	}
	return resp, kerr.ErrorForCode(resp.ErrorCode)
}

func checkZeroRetention(ctx context.Context, cl *kgo.Client, all kadm.TopicDetails) []Finding {
	described, err := kadm.NewClient(cl).DescribeTopicConfigs(ctx, all.Names()...)
	if err != nil {
		return []Finding{upgradeUnknown("the settings of topics", err)}
	}
	return zeroRetentionFindings(described)
}

func zeroRetentionFindings(described kadm.ResourceConfigs) (list []Finding) {
	var emptied []string
	for _, topic := range described {
		if topic.Err != nil {
			list = append(list, upgradeUnknown("the settings of topic "+topic.Name, topic.Err))
		}
		if slices.ContainsFunc(topic.Configs, func(c kadm.Config) bool { return c.Key == "retention.bytes" && c.MaybeValue() == "0" }) {
			emptied = append(emptied, topic.Name)
		}
	}
	if emptied == nil {
		return list
	}

	return append(list, Finding{
		Check: "upgrade", State: stateProblem, Do: "set retention.bytes and log.retention.bytes to -1 before the upgrade",
		Found: "a broker runs 0.1, where retention.bytes=0 means no limit; afterwards it empties " + strings.Join(emptied, ", "),
	})
}
