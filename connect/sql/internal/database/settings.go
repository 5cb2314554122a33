// SPDX-License-Identifier: Apache-2.0

package database

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/connect"
	"gregor/connect/internal/remote"
)

const strictSSL = "gregor.strict.ssl"

// Settings defines the properties that the source and the sink share.
func Settings() []connect.Setting {
	const group = "Connection"
	return slices.Concat([]connect.Setting{
		{Name: "connection.url", Group: group, Required: true, Doc: "jdbc:postgresql://, jdbc:mariadb:// or jdbc:mysql://, then HOST:PORT/DATABASE."},
		{Name: "connection.user", Group: group, Doc: "The user."},
		{Name: "connection.password", Group: group, Type: connect.SettingPassword, Doc: "The user's password."},
		{Name: "db.timezone", Group: group, Default: "UTC", Check: checkZone, Doc: "Time zone of timestamps that have none: a name, or an offset such as +05:30."},
		{Name: "date.calendar.system", Group: group, Default: "PROLEPTIC_GREGORIAN", OneOf: []string{"PROLEPTIC_GREGORIAN", "LEGACY"}, Doc: "With LEGACY, dates before 15 October 1582 are Julian."},
		{Name: "gregor.query.timeout.ms", Group: group, Type: connect.SettingLong, Check: connect.AtLeast(1), Doc: "How long to wait for an answer or the next row. Default: the URL's socketTimeout, or 10 minutes in a source and half of gregor.task.timeout.ms in a sink."},
		{Name: strictSSL, Group: group, Type: connect.SettingBoolean, Default: "true", Importance: "LOW", Doc: "Refuse a URL that has useSSL=true and also disables TLS. With false, the connector warns and uses no TLS."},
		{Name: "jdbc.credentials.provider.class", Group: group, Importance: "LOW", Check: checkProvider, Doc: "Only the default provider is accepted."},
	}, remote.Ignored("connection.attempts", "connection.backoff.ms", "dialect.name"), []connect.Setting{
		{Name: "connection.*", Group: group, Importance: "LOW", Doc: "An option of the URL, such as connection.sslmode."},
	})
}

func checkZone(name string) error {
	_, err := ParseZone(name)
	return err
}

func checkProvider(class string) error {
	if strings.HasSuffix(class, ".DefaultJdbcCredentialsProvider") {
		return nil
	}
	return errors.New("is a Java class, which cannot be loaded; set connection.password, which may refer to a config provider, or use a Java worker")
}

// Configure reads the properties of [Settings].
func Configure(ctx context.Context, c connect.Config) (Server, error) {
	options := c.Prefixed("connection.")
	for _, own := range []string{"url", "user", "password"} {
		delete(options, own)
	}
	s, err := ParseURL(c.String("connection.url"), options)
	if err != nil {
		return s, connect.InvalidSetting("connection.url", "%v", err)
	}
	if s.disablesRequestedTLS() && c.Bool(strictSSL) {
		return s, connect.InvalidSetting("connection.url", "has useSSL=true and an option that disables TLS; remove one of them")
	}
	s.User = cmp.Or(c.String("connection.user"), s.User)
	s.Password = cmp.Or(c.String("connection.password"), s.Password)
	s.Access = connect.AccessFrom(ctx)
	s.Timeout = cmp.Or(c.Millis("gregor.query.timeout.ms"), s.Timeout, defaultTimeout(c))
	s.Calendar.Julian = c.String("date.calendar.system") == "LEGACY"
	if s.Zone, err = ParseZone(c.String("db.timezone")); err != nil {
		return s, connect.InvalidSetting("db.timezone", "%v", err)
	}
	s.FollowClock(time.Now())
	return s, nil
}

// defaultTimeout lets a sink, which has topics, give up before the runtime's deadline for a call fails its task.
// That deadline does not apply to a source's scan, which may have to sort a table before its first row.
func defaultTimeout(c connect.Config) time.Duration {
	if half := c.Millis("gregor.task.timeout.ms") / 2; half > 0 && (c.Has("topics") || c.Has("topics.regex")) {
		return half
	}
	return 10 * time.Minute
}

// Connect opens the database that c names. log gets the warnings about this connection and later ones, each once.
func Connect(ctx context.Context, c connect.Config, log *slog.Logger) (Server, Conn, error) {
	s, err := Configure(ctx, c)
	if err != nil {
		return s, nil, err
	}
	if s.hasWeakLegacyTLS() {
		log.Warn("useSSL, requireSSL and verifyServerCertificate do not verify the server's identity, as in Connector/J; " +
			"set sslMode=VERIFY_IDENTITY in connection.url to verify it")
	}
	if s.disablesRequestedTLS() {
		log.Warn("the connection is not encrypted, because another option of connection.url overrides useSSL=true")
	}
	if unused := s.unusedOptions(); len(unused) > 0 {
		log.Warn("options of the Java driver have no effect here", "options", strings.Join(unused, ","))
	}
	s.warnOfZone = sync.OnceFunc(func() {
		log.Warn("the server's time zone is not db.timezone; in statements with a TIMESTAMP column, NOW(), "+
			"DEFAULT CURRENT_TIMESTAMP of a DATETIME and triggers use db.timezone", "db.timezone", s.Zone)
	})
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
