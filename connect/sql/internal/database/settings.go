// SPDX-License-Identifier: Apache-2.0

package database

import (
	"cmp"
	"context"
	"errors"
	"time"

	"gregor/connect"
	"gregor/connect/internal/remote"
)

// Settings defines the properties that the source and the sink share.
func Settings() []connect.Setting {
	const group = "Connection"
	return append([]connect.Setting{
		{Name: "connection.url", Group: group, Required: true, Doc: "jdbc:postgresql://, jdbc:mariadb:// or jdbc:mysql://, then HOST:PORT/DATABASE."},
		{Name: "connection.user", Group: group, Doc: "The user."},
		{Name: "connection.password", Group: group, Type: connect.SettingPassword, Doc: "The user's password."},
		{Name: "db.timezone", Group: group, Default: "UTC", Check: checkZone, Doc: "Time zone of timestamps that have none."},
	}, remote.Ignored("connection.attempts", "connection.backoff.ms", "dialect.name")...)
}

func checkZone(name string) error {
	if _, err := time.LoadLocation(name); err != nil || name == "Local" {
		return errors.New("must name a time zone, such as UTC or Europe/Paris")
	}
	return nil
}

// Configure reads the properties of [Settings].
func Configure(ctx context.Context, c connect.Config) (Server, error) {
	s, err := ParseURL(c.String("connection.url"))
	if err != nil {
		return s, connect.InvalidSetting("connection.url", "%v", err)
	}
	s.User = cmp.Or(c.String("connection.user"), s.User)
	s.Password = cmp.Or(c.String("connection.password"), s.Password)
	s.Access = connect.AccessFrom(ctx)
	s.Zone, err = time.LoadLocation(c.String("db.timezone"))
	return s, err
}

// Connect opens the database that c names.
func Connect(ctx context.Context, c connect.Config) (Server, Conn, error) {
	s, err := Configure(ctx, c)
	if err != nil {
		return s, nil, err
	}
	conn, err := s.Open(ctx)
	return s, conn, Final(err)
}

// Final removes the mark from a retriable error, so that it fails the task.
func Final(err error) error {
	if _, ok := errors.AsType[*connect.RetriableError](err); ok {
		return errors.New(err.Error())
	}
	return err
}
