// SPDX-License-Identifier: Apache-2.0

package remote

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/connect"
	"gregor/internal/config"
	"gregor/internal/security/certs"
)

// Ignored defines settings of a Java connector that have no effect here.
func Ignored(names ...string) []connect.Setting {
	settings := make([]connect.Setting, len(names))
	for i, name := range names {
		settings[i] = connect.Setting{Name: name, Ignored: true, Importance: "LOW", Doc: "Has no effect."}
	}
	return settings
}

// Refused defines a setting of a Java connector that would decide the data and is not built.
// It may have the accepted values, which ask for what happens anyway.
func Refused(name, reason string, accepted ...string) connect.Setting {
	rule := "Not supported"
	if len(accepted) > 0 {
		rule = "Only " + accepted[0] + " is supported"
	}
	return connect.Setting{Name: name, Importance: "LOW", Doc: rule + ": " + reason + ".", Check: func(value string) error {
		if slices.ContainsFunc(accepted, func(a string) bool { return strings.EqualFold(a, value) }) {
			return nil
		}
		return errors.New(rule + ": " + reason)
	}}
}

const nullInKeys = "gregor.keep.null.in.keys"

// NullInKeys defines the setting that KeepsNullInKeys reads.
func NullInKeys(plugin string) connect.Setting {
	return connect.Setting{
		Name: nullInKeys, Type: connect.SettingBoolean, Default: "true", Importance: "LOW",
		Doc: "Under the name " + plugin + ", a null in a key stays null instead of becoming the field's default.",
	}
}

// KeepsNullInKeys reports whether a connector gives [connect.KeepNull] to its converters and transforms.
// It is false under the name of the Java class, which replaces null.
func KeepsNullInKeys(plugin string, c connect.Config) bool {
	return c.String("connector.class") == plugin && c.Bool(nullInKeys)
}

// Zone reads the name of a time zone, or an offset such as +05:30.
func Zone(name string) (*time.Location, error) {
	if t, err := time.Parse("-07:00", name); err == nil {
		_, seconds := t.Zone()
		return time.FixedZone(name, seconds), nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, errors.New("must be an offset such as +05:30, or a name in this machine's time zone database, such as Europe/Prague")
	}
	return zone, nil
}

// CheckZone is a connect.Setting.Check.
func CheckZone(name string) error {
	_, err := Zone(name)
	return err
}

// TLSSettings defines the ssl.* properties of Kafka's clients behind a prefix.
func TLSSettings(prefix string) []connect.Setting {
	return []connect.Setting{
		{Name: prefix + "ssl.truststore.location", Group: "TLS", Doc: "File of trusted certificates: PEM, JKS or PKCS12. Default: those of the system."},
		{Name: prefix + "ssl.truststore.password", Group: "TLS", Type: connect.SettingPassword, Doc: "Password of the trust store."},
		{Name: prefix + "ssl.keystore.location", Group: "TLS", Doc: "File with the client's key and certificate."},
		{Name: prefix + "ssl.keystore.password", Group: "TLS", Type: connect.SettingPassword, Doc: "Password of the key store."},
		{Name: prefix + "ssl.key.password", Group: "TLS", Type: connect.SettingPassword, Doc: "Password of the key."},
		{Name: prefix + "ssl.*", Group: "TLS", Doc: "The other ssl.* properties of Kafka's clients."},
	}
}

// TLS reads the properties of [TLSSettings] for connections to host.
func TLS(access connect.Access, c connect.Config, prefix, host string) (*tls.Config, error) {
	c = c.Prefixed(prefix)
	if err := CheckCredentials(access, c.String("ssl.truststore.location"), c.String("ssl.keystore.location")); err != nil {
		return nil, err
	}
	settings, err := config.ClientTLS(func(name string) (string, bool) { value, ok := c[name]; return value, ok })
	if err != nil {
		return nil, connect.Permanent(fmt.Errorf("TLS settings: %w", err))
	}
	endpoint, err := certs.New(settings)
	if err != nil {
		return nil, connect.Permanent(fmt.Errorf("TLS settings: %w", err))
	}
	return endpoint.Client(host), nil
}

// CheckCredentials checks those paths of keys and certificates that are not empty.
func CheckCredentials(access connect.Access, paths ...string) error {
	for _, path := range paths {
		if path == "" {
			continue
		}
		if err := access.CheckCredential(path); err != nil {
			return err
		}
	}
	return nil
}
