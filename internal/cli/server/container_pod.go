// SPDX-License-Identifier: Apache-2.0

package server

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"gregor/internal/cli/pod"
)

// containerPod is run, with the variables in which the pods of one StatefulSet differ.
func containerPod(run *cobra.Command) *cobra.Command {
	var node pod.Node
	var zoneFile string
	cmd := &cobra.Command{
		Use: "pod", Short: "run a broker of a StatefulSet, whose roles and addresses follow from its id", Args: cobra.NoArgs,
		Long: "Do what run does, for a pod of the Helm chart. In an address, {id} stands for the node's id,\n" +
			"and {30000+id} for a sum. A node that is no voter drops the listener CONTROLLER.",
		Example: "  gregor container pod --id 4 --voters 3 --listeners PLAINTEXT://:9092,CONTROLLER://:9093 \\\n" +
			"    --advertised 'PLAINTEXT://kafka-{id}.example.com:9092'",
		RunE: func(cmd *cobra.Command, _ []string) error {
			variables, err := node.Variables()
			if err != nil {
				return err
			}

			if zoneFile != "" {
				zone, err := pod.ReadZone(zoneFile)
				if err != nil {
					return err
				}
				variables = append(variables, "KAFKA_BROKER_RACK="+zone)
			}
			return run.RunE(cmd, variables)
		},
	}

	f := cmd.Flags()
	f.AddFlagSet(run.Flags())
	f.IntVar(&node.ID, "id", -1, "the node's id, which is the index of the pod")
	f.IntVar(&node.Voters, "voters", 0, "nodes with a lower id than this are controllers too")
	f.StringSliceVar(&node.Listeners, "listeners", nil, "the listeners of a voter")
	f.StringSliceVar(&node.Advertised, "advertised", nil, "the node's advertised listeners")
	f.StringVar(&zoneFile, "zone-file", "", "file with the zone, for broker.rack; an empty one stops the start")
	return cmd
}

func containerZone() *cobra.Command {
	var account string
	cmd := &cobra.Command{
		Use: "zone NODE FILE", Short: "write the zone of a Kubernetes node into a file", Args: cobra.ExactArgs(2),
		Example: "  gregor container zone worker-7 /etc/gregor/zone/name",
		RunE: func(cmd *cobra.Command, args []string) error {
			api := pod.API{Host: os.Getenv("KUBERNETES_SERVICE_HOST"), Port: os.Getenv("KUBERNETES_SERVICE_PORT"), Account: account}
			zone, err := api.Zone(cmd.Context(), args[0])
			if err != nil {
				return fmt.Errorf("read the zone of the Kubernetes node %s: %w", args[0], err)
			}
			return os.WriteFile(args[1], []byte(zone), 0o644)
		},
	}
	cmd.Flags().StringVar(&account, "account-dir", "/var/run/secrets/kubernetes.io/serviceaccount", "directory with token and ca.crt")
	return cmd
}
