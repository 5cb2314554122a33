// SPDX-License-Identifier: Apache-2.0

package database

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"strings"
	"time"

	"gregor/connect"
)

const defaultConnectTimeout = 30 * time.Second

// Server is a database and the way to log in.
type Server struct {
	User, Password string
	Zone           *time.Location
	Calendar       Calendar
	Access         connect.Access
	Timeout        time.Duration // It limits the wait for an answer.

	isPostgres     bool
	isMySQLDriver  bool // It is set for jdbc:mysql, whose options differ from those of jdbc:mariadb.
	hosts          []host
	database       string
	options        map[string]string // The names are in lower case.
	connectTimeout time.Duration
	instantZone    *time.Location // FollowClock sets it.
	warnOfZone     func()         // Connect sets it.
}

type host struct{ name, port string }

// ParseURL reads a JDBC URL and further options for the driver.
// Its errors do not repeat the URL, which may have a password.
func ParseURL(text string, properties connect.Config) (s Server, err error) {
	scheme, rest, _ := strings.Cut(strings.TrimPrefix(text, "jdbc:"), "://")
	port := "3306"
	switch scheme {
	case "postgresql", "postgres":
		s.isPostgres, port = true, "5432"
	case "mysql", "mariadb":
		s.isMySQLDriver = scheme == "mysql"
	default:
		return s, errors.New("must begin with jdbc:postgresql://, jdbc:mariadb:// or jdbc:mysql://")
	}
	rest, query, _ := strings.Cut(rest, "?")
	hosts, name, _ := strings.Cut(rest, "/")
	options, err1 := url.ParseQuery(query)
	name, err2 := url.PathUnescape(name)
	if err1 != nil || err2 != nil {
		return s, errors.New("has a % or ; that must be percent-encoded")
	}
	s.database, s.options = name, map[string]string{}
	for name := range options {
		s.options[strings.ToLower(name)] = options.Get(name)
	}
	for name := range properties {
		if _, inURL := s.options[strings.ToLower(name)]; !inURL {
			s.options[strings.ToLower(name)] = properties.String(name)
		}
	}
	s.User, s.Password = s.options["user"], s.options["password"]
	for item := range strings.SplitSeq(hosts, ",") {
		u, err := url.Parse("//" + strings.TrimSpace(item))
		if err != nil {
			return s, errors.New("must have the form jdbc:" + scheme + "://HOST:PORT/DATABASE")
		}
		password, _ := u.User.Password()
		s.User = cmp.Or(s.User, u.User.Username())
		s.Password = cmp.Or(s.Password, password)
		s.hosts = append(s.hosts, host{cmp.Or(u.Hostname(), "localhost"), cmp.Or(u.Port(), port)})
	}
	err = s.readOptions()
	return s, err
}

// Open connects to the first host that accepts the connection.
func (s Server) Open(ctx context.Context) (_ Conn, failures error) {
	open := s.openMySQL
	if s.isPostgres {
		open = s.openPostgres
	}
	for _, h := range s.hosts {
		ctx, cancel := context.WithTimeout(ctx, s.connectTimeout)
		conn, err := open(ctx, h)
		cancel()
		if err == nil {
			return timedConn{conn, s.Timeout}, nil
		}
		failures = errors.Join(failures, err)
	}
	return nil, failures
}
