// SPDX-License-Identifier: Apache-2.0

package database

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// readOptions checks the options that mean something here. Those that only tune a Java driver are passed over.
func (s *Server) readOptions() error {
	for _, name := range []string{"socketFactory", "authenticationPluginClassName", "credentialType", "localSocket"} {
		if s.options[strings.ToLower(name)] != "" {
			return fmt.Errorf("has the option %s, which needs a Java driver; give a host and a password, or use a Java worker", name)
		}
	}
	if _, err := s.tlsMode(); err != nil {
		return err
	}
	if _, err := s.zeroDates(); err != nil {
		return err
	}
	socket, err1 := s.duration("socketTimeout")
	dial, err2 := s.duration("connectTimeout")
	login, err3 := s.duration("loginTimeout")
	s.Timeout = socket
	s.connectTimeout = cmp.Or(login, dial, defaultConnectTimeout)
	return errors.Join(err1, err2, err3)
}

// unusedOptions returns the names of the options that have no effect here.
func (s Server) unusedOptions() []string {
	used := "user password connecttimeout logintimeout sockettimeout ssl sslmode sslfactory usessl requiressl verifyservercertificate " +
		"trustservercertificate disablesslhostnameverification "
	if s.isPostgres {
		used += "sslrootcert sslcert sslkey sslpassword currentschema options applicationname targetservertype"
	} else {
		used += "zerodatetimebehavior sessionvariables serversslcert trustcertificatekeystoreurl trustcertificatekeystorepassword " +
			"keystore keystorepassword clientcertificatekeystoreurl clientcertificatekeystorepassword"
	}
	isUsed := func(name string) bool { return slices.Contains(strings.Fields(used), name) }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.options)), isUsed)
}

// duration reads an option that is in seconds for PostgreSQL and otherwise in milliseconds. It is 0 if absent.
func (s Server) duration(name string) (time.Duration, error) {
	text := s.options[strings.ToLower(name)]
	n, err := strconv.ParseUint(cmp.Or(text, "0"), 10, 31)
	if err != nil {
		return 0, fmt.Errorf("has a %s that is not a whole number from 0 up", name)
	}
	if s.isPostgres || name == "loginTimeout" {
		return time.Duration(n) * time.Second, nil
	}
	return time.Duration(n) * time.Millisecond, nil
}

// zeroDateBehavior says what MySQL's 0000-00-00 is read as.
type zeroDateBehavior uint8

const (
	zeroDateKept zeroDateBehavior = iota
	zeroDateNull
	zeroDateRounded
)

func (s Server) zeroDates() (zeroDateBehavior, error) {
	switch strings.ToLower(s.options["zerodatetimebehavior"]) {
	case "", "exception":
		return zeroDateKept, nil
	case "convert_to_null", "converttonull":
		return zeroDateNull, nil
	case "round":
		return zeroDateRounded, nil
	}
	return 0, errors.New("has an unknown zeroDateTimeBehavior; use EXCEPTION, CONVERT_TO_NULL or ROUND")
}

// isTrue and isFalse both return false for an option that is absent.
func (s Server) isTrue(name string) bool {
	value := strings.ToLower(s.options[name])
	return value == "true" || value == "yes" || value == "1"
}

func (s Server) isFalse(name string) bool {
	value := strings.ToLower(s.options[name])
	return value == "false" || value == "no" || value == "0"
}

// tlsMode translates the options of the three JDBC drivers to PostgreSQL's sslmode.
func (s Server) tlsMode() (string, error) {
	switch mode := strings.ToLower(s.options["sslmode"]); mode {
	case "disable", "disabled":
		return "disable", nil
	case "allow", "prefer", "preferred":
		if s.isTrue("usessl") {
			return "require", nil
		}
		return "prefer", nil
	case "require", "required", "trust":
		return "require", nil
	case "verify-ca", "verify_ca":
		return "verify-ca", nil
	case "verify-full", "verify_identity":
		return "verify-full", nil
	case "":
		return s.legacyTLSMode(), nil
	default:
		return "", fmt.Errorf("has the unknown sslmode %q; use disable, prefer, require, verify-ca or verify-full", mode)
	}
}

// legacyTLSMode reads the options that are older than sslmode.
//
// Differs from Connector/J, which falls back to clear text despite useSSL=true.
func (s Server) legacyTLSMode() string {
	_, bare := s.options["ssl"]
	verifies := s.isTrue("verifyservercertificate")
	switch {
	case s.isFalse("ssl"), s.isFalse("usessl"):
		return "disable"
	case !bare && !s.isTrue("usessl") && !s.isTrue("requiressl") && !verifies:
		return "prefer"
	case s.isFalse("verifyservercertificate"), s.isTrue("trustservercertificate"),
		strings.HasSuffix(s.options["sslfactory"], ".NonValidatingFactory"):
		return "require"
	case s.isTrue("disablesslhostnameverification"):
		return "verify-ca"
	case !s.isMySQLDriver, bare:
		return "verify-full"
	case verifies, s.mysqlTrustStore() != "": // Connector/J would not use the trust store, but whoever names one expects it.
		return "verify-ca"
	}
	return "require"
}

func (s Server) disablesRequestedTLS() bool {
	mode, _ := s.tlsMode()
	return mode == "disable" && s.isTrue("usessl")
}

// hasWeakLegacyTLS reports whether the older options of Connector/J ask for TLS and get less than their names suggest.
func (s Server) hasWeakLegacyTLS() bool {
	asks := s.isTrue("usessl") || s.isTrue("requiressl") || s.isTrue("verifyservercertificate")
	waives := s.isFalse("verifyservercertificate") || s.isTrue("trustservercertificate")
	mode := s.legacyTLSMode()
	return s.isMySQLDriver && s.options["sslmode"] == "" && asks && !waives && mode != "disable" && mode != "verify-full"
}

func (s Server) mysqlTrustStore() string {
	return strings.TrimPrefix(cmp.Or(s.options["serversslcert"], s.options["trustcertificatekeystoreurl"]), "file:")
}
