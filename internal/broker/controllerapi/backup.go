// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/extension"
)

// BackupRequest is a plan.BackupChange as JSON. The answer is empty: the result is in the metadata.
type BackupRequest struct {
	unversioned
	Change plan.BackupChange
}

// BackupResponse is the answer to a BackupRequest.
type BackupResponse struct{ emptyResponse }

func (*BackupRequest) Key() int16                  { return extension.KeyBackupChange }
func (*BackupRequest) ResponseKind() kmsg.Response { return &BackupResponse{} }
func (*BackupResponse) Key() int16                 { return extension.KeyBackupChange }
func (*BackupResponse) RequestKind() kmsg.Request  { return &BackupRequest{} }

func (r *BackupRequest) AppendTo(b []byte) []byte {
	text, _ := json.Marshal(&r.Change) // Strings and numbers cannot fail.
	return append(b, text...)
}

func (r *BackupRequest) ReadFrom(b []byte) error { return json.Unmarshal(b, &r.Change) }

// ChangeBackup sends a change in the name of this broker.
func (u *Client) ChangeBackup(ctx context.Context, c plan.BackupChange) error {
	c.Broker, c.BrokerEpoch = u.cfg.Node, u.epoch.Load()
	_, err := u.call(ctx, u.others, &BackupRequest{Change: c})
	return err
}
