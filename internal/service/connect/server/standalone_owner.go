// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/service"
	"gregor/internal/service/connect/owner"
	"gregor/internal/service/connect/task"
)

// logInAs is how a connector of a standalone worker acts as its owner: its clients log in with the owner's password.
// While the cluster does not answer, the check passes, since the brokers still decide on each request.
func logInAs(env *service.Env, o owner.Owner, connector string) task.Delegate {
	user := strings.TrimPrefix(o.Principal, "User:")
	return task.Delegate{User: user, Check: func(ctx context.Context, password string) error {
		_, err := env.Login(ctx, service.Credentials{User: user, Password: password, Host: o.Host})
		if errors.Is(err, service.ErrLogin) {
			return fmt.Errorf("the brokers refuse the connector's owner %s with its %s; save it with the current one",
				o.Principal, owner.PasswordProperty)
		}
		rights, err := env.Rights(ctx, service.Identity{Principal: o.Principal, Host: o.Host, Groups: o.Groups})
		if errors.Is(err, service.ErrNoRights) {
			return fmt.Errorf("the permission of the connector's owner %s cannot be checked: %w", o.Principal, err)
		}
		if err == nil {
			return checkRight(rights, o, connector)
		}
		return nil
	}}
}
