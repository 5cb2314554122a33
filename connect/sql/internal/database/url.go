// SPDX-License-Identifier: Apache-2.0

package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"gregor/connect"
)

const connectTimeout = 30 * time.Second

// Server is a database and the way to log in.
type Server struct {
	User, Password string
	Zone           *time.Location
	Access         connect.Access

	isPostgres bool
	hosts      []host
	database   string
	options    map[string]string // names in lower case
}

type host struct{ name, port string }

// ParseURL reads a JDBC URL. Its errors do not repeat the URL, which may have a password.
func ParseURL(text string) (s Server, err error) {
	scheme, rest, _ := strings.Cut(strings.TrimPrefix(text, "jdbc:"), "://")
	port := "3306"
	switch scheme {
	case "postgresql", "postgres":
		s.isPostgres, port = true, "5432"
	case "mysql", "mariadb":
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
	_, err = s.tlsMode()
	return s, err
}

// tlsMode translates the options of the three JDBC drivers to PostgreSQL's sslmode.
func (s Server) tlsMode() (string, error) {
	is := func(name, value string) bool { return strings.EqualFold(s.options[name], value) }
	switch mode := strings.ToLower(s.options["sslmode"]); mode {
	case "disable", "disabled":
		return "disable", nil
	case "allow", "prefer", "preferred":
		return "prefer", nil
	case "require", "required", "trust":
		return "require", nil
	case "verify-ca", "verify_ca":
		return "verify-ca", nil
	case "verify-full", "verify_identity":
		return "verify-full", nil
	case "":
	default:
		return "", fmt.Errorf("has the unknown sslmode %q; use disable, prefer, require, verify-ca or verify-full", mode)
	}
	_, bare := s.options["ssl"]
	switch {
	case is("ssl", "false"), is("usessl", "false"):
		return "disable", nil
	case !bare && !is("usessl", "true") && !is("requiressl", "true") && !is("verifyservercertificate", "true"):
		return "prefer", nil
	case is("verifyservercertificate", "false"), is("trustservercertificate", "true"):
		return "require", nil
	}
	return "verify-full", nil
}

// Open connects to the first host that accepts the connection.
func (s Server) Open(ctx context.Context) (_ Conn, failures error) {
	open := s.openMySQL
	if s.isPostgres {
		open = s.openPostgres
	}
	for _, h := range s.hosts {
		ctx, cancel := context.WithTimeout(ctx, connectTimeout)
		conn, err := open(ctx, h)
		cancel()
		if err == nil {
			return conn, nil
		}
		failures = errors.Join(failures, err)
	}
	return nil, failures
}
