// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/node/admin"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/config"
)

func containerHealth(dirs *containerDirs) *cobra.Command {
	var inSync bool
	cmd := &cobra.Command{
		Use: "health", Short: "end with status 1 unless the broker of this container serves clients", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), command.RequestTimeout)
			defer cancel()
			return dirs.healthy(ctx, inSync)
		},
	}
	cmd.Flags().BoolVar(&inSync, "in-sync", false, "also require that every replica of this node is in sync, and its copy of the metadata")
	return cmd
}

func containerMayStop(e *command.Env, dirs *containerDirs) *cobra.Command {
	var limit time.Duration
	cmd := &cobra.Command{
		Use: "may-stop", Short: "end with status 1 unless the node of this container can stop safely", Args: cobra.NoArgs,
		Long: "Check that the controllers keep their majority, and each partition its min.insync.replicas,\n" +
			"without this node. It reserves nothing: two nodes that ask at the same time may both pass.",
		Example: "  gregor container may-stop --wait 5m",
		RunE: func(cmd *cobra.Command, _ []string) error {
			b, err := dirs.nodeSettings()
			if err != nil {
				return err
			}
			return e.Poll(cmd.Context(), limit, func(ctx context.Context) error { return askHealth(ctx, b, "may-stop") })
		},
	}
	cmd.Flags().DurationVar(&limit, "wait", 0, "how long to wait until the node can stop")
	return cmd
}

func (d containerDirs) nodeSettings() (*config.Broker, error) {
	s, err := config.Load(config.Options{File: d.finalFile(), Environ: os.Environ()})
	if err != nil {
		return nil, err
	}
	return s.Broker(), nil
}

// healthy asks this container's node whether it takes part in the cluster.
func (d containerDirs) healthy(ctx context.Context, inSync bool) error {
	b, err := d.nodeSettings()
	if err != nil {
		return err
	}
	if inSync {
		return checkInSync(ctx, b)
	}
	return checkServing(ctx, b)
}

func checkInSync(ctx context.Context, b *config.Broker) error {
	err := askHealth(ctx, b, "in-sync")
	addr := plaintextAddress(b)
	showsAllTopics := addr != "" && (!b.Security.Authorizer || slices.Contains(b.Security.SuperUsers, "User:ANONYMOUS"))
	if errors.Is(err, errNoHealthChecks) && showsAllTopics {
		return askMetadata(ctx, addr, b.NodeID, true)
	}
	return err
}

func checkServing(ctx context.Context, b *config.Broker) error {
	if addr := plaintextAddress(b); addr != "" {
		return askMetadata(ctx, addr, b.NodeID, false)
	}

	// A controller need only listen, because compose files start the rest of its quorum when it is healthy.
	if b.IsBroker {
		if err := askHealth(ctx, b, "ready"); !errors.Is(err, errNoHealthChecks) {
			return err
		}
	}

	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", localAddress(b.Listeners[0]))
	if err != nil {
		return err
	}
	return conn.Close()
}

var errNoHealthChecks = errors.New("the node's state is unknown: give gregor.http.listener a port of its own")

// askHealth returns the reason why one of the node's health checks fails.
func askHealth(ctx context.Context, b *config.Broker, check string) error {
	host, port, err := net.SplitHostPort(b.HTTP.Addr)
	if err != nil || port == "0" {
		return errNoHealthChecks
	}
	url := b.HTTP.Scheme() + "://" + net.JoinHostPort(localHost(host), port) + "/health/" + check
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}

	// The certificate is for the node's public names. The request stays on this machine, and has no secret.
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	resp, err := (&http.Client{Transport: transport, Timeout: command.RequestTimeout}).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	if resp.Header.Get(admin.NodeHeader) != strconv.Itoa(int(b.NodeID)) {
		return errNoHealthChecks
	}
	if resp.StatusCode == http.StatusOK {
		return nil
	}
	reason, err := io.ReadAll(io.LimitReader(resp.Body, 4096))
	if err != nil {
		return err
	}
	return errors.New(strings.TrimSpace(string(reason)))
}

// plaintextAddress is where the broker answers without credentials, or "".
func plaintextAddress(b *config.Broker) string {
	for _, l := range b.Listeners {
		if !l.Controller && l.Protocol == "PLAINTEXT" {
			return localAddress(l)
		}
	}
	return ""
}

func askMetadata(ctx context.Context, addr string, id int32, inSync bool) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ClientID("gregor-health"))
	if err != nil {
		return err
	}
	defer cl.Close()

	req := kmsg.NewPtrMetadataRequest()
	if !inSync {
		req.Topics = []kmsg.MetadataRequestTopic{} // none; nil means all
	}
	resp, err := cl.SeedBrokers()[0].Request(ctx, req)
	if err != nil {
		return err
	}
	return takesPart(resp.(*kmsg.MetadataResponse), id)
}

// localAddress is where a process on this machine reaches a listener.
func localAddress(l config.Listener) string {
	l.Host = localHost(l.Host)
	return l.Addr()
}

func localHost(host string) string {
	if host == "" || net.ParseIP(host).IsUnspecified() {
		return "localhost"
	}
	return host
}

// takesPart is an error unless the broker is unfenced and in sync with the
// leaders of the partitions that the response lists.
func takesPart(m *kmsg.MetadataResponse, id int32) error {
	if !slices.ContainsFunc(m.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == id }) {
		return fmt.Errorf("broker %d does not serve clients yet", id)
	}
	var behind []string
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			if slices.Contains(p.Replicas, id) && !slices.Contains(p.ISR, id) {
				behind = append(behind, client.TopicPartition{Topic: *cmp.Or(t.Topic, new("")), Partition: p.Partition}.String())
			}
		}
	}
	if len(behind) > 0 {
		return fmt.Errorf("broker %d is not in sync for %d partitions, %s among them", id, len(behind), behind[0])
	}
	return nil
}
