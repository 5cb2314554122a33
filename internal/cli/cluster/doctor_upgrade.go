// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/cli/command"
	"gregor/internal/client"
)

const readUpgradeGuide = "see the page Upgrading of the guide"

// runningRelease is what the brokers say about gregor.version. It is empty for Kafka.
type runningRelease struct {
	brokers []int32 // those that have responded with that feature
	level   int16   // the highest that one of them has in force
}

// checkUpgrade names what this program would change if it replaced the one that runs the cluster. It only reads.
func checkUpgrade(parent context.Context, e *command.Env, cl *kgo.Client, all kadm.TopicDetails) []Finding {
	ctx, cancel := context.WithTimeout(parent, command.RequestTimeout)
	defer cancel()

	release, err := findRelease(ctx, cl)
	if err != nil {
		return []Finding{upgradeUnknown("the brokers' release", err)}
	}

	if len(release.brokers) == 0 {
		return nil
	}

	list := slices.Concat(upgradePageFindings(askReleases(ctx, cl, release.brokers)), lowLevelFindings(release.level))
	if e.Plugins != nil {
		list = append(list, checkConnectUpgrade(ctx, cl, all)...)
	}
	return list
}

func lowLevelFindings(level int16) []Finding {
	if level >= meta.BaseLevel {
		return nil
	}
	return []Finding{{
		Check: "upgrade", State: stateWarning, Do: meta.WaysToBaseLevel(),
		Found: fmt.Sprintf("the cluster runs below %s=%d, so a node of this release cannot join it", meta.GregorVersion, meta.BaseLevel),
	}}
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

	for _, id := range cluster.Brokers.NodeIDs() {
		resp, err := askVersions(ctx, cl.Broker(int(id)))
		if err != nil {
			failure = err
			continue
		}

		for _, f := range resp.SupportedFeatures {
			if f.Name == meta.GregorVersion {
				r.brokers = append(r.brokers, id)
			}
		}
		for _, f := range resp.FinalizedFeatures {
			if f.Name == meta.GregorVersion {
				r.level = max(r.level, f.MaxVersionLevel)
			}
		}
	}

	if len(r.brokers) > 0 {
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
