// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

// removeController takes a controller's vote away and, with --unregister, has the
// cluster forget it.
func removeController(ctx context.Context, e *Env, a clusterClient, ns *java.Namespace) error {
	id := ns.Int("controller_id")
	if id < 0 {
		return java.Failf("Invalid negative --controller-id: %d", id)
	}
	dir, err := java.ParseUUID(ns.Get("controller_directory_id"))
	if err != nil {
		return java.Failf("Failed to parse --controller-directory-id: %s", err)
	}
	dry, unregister := ns.On("dry_run"), ns.On("unregister")
	done := "DRY RUN of removing"
	if !dry {
		done = "Removed"
		err := removeVoter(ctx, a, int32(id), dir)
		if unregister && err != nil && (admin.IsUnsupported(err) || errors.Is(err, kerr.VoterNotFound)) {
			return java.Failf("Failed to remove KRaft voter %d: %s. %s", id, client.ErrorText(err), unregisterHint(id))
		}
		if err != nil {
			return java.Failf("%s", java.ExceptionText(client.RequestError(err, "removeRaftVoter")))
		}
	}
	e.printf("%s KRaft controller %d with directory id %s\n", done, id, java.UUIDText(dir))
	if !unregister {
		return nil
	}
	done = "DRY RUN of unregistering"
	if !dry {
		done = "Unregistered"
		if err := unregisterController(ctx, a, int32(id)); err != nil {
			return java.Failf("Failed to unregister controller %d: %s. %s", id, client.ErrorText(err), unregisterHint(id))
		}
	}
	e.printf("%s KRaft controller %d\n", done, id)
	return nil
}

// unregisterHint is the command that is left to be done.
func unregisterHint(id int64) string {
	return fmt.Sprintf("Run `kafka-cluster.sh unregister-controller --id %d` to have the cluster forget the controller.", id)
}

func removeVoter(ctx context.Context, a clusterClient, id int32, dir [16]byte) error {
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID = id, dir
	raw, err := a.request(ctx, req)
	if err != nil {
		return err
	}
	resp := raw.(*kmsg.RemoveRaftVoterResponse)
	return client.WithMessage(kerr.ErrorForCode(resp.ErrorCode), resp.ErrorMessage)
}

func unregisterController(ctx context.Context, a clusterClient, id int32) error {
	req := kmsg.NewPtrUnregisterControllerRequest()
	req.ControllerID = id
	raw, err := a.request(ctx, req)
	if err != nil {
		return err
	}
	resp := raw.(*kmsg.UnregisterControllerResponse)
	return client.CodeError(resp.ErrorCode, resp.ErrorMessage)
}
