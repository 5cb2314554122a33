// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/term"

	"gregor/internal/base/textfile"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/bootstrap"
	"gregor/internal/config"
)

// loginCommand holds the flags of gregor login.
type loginCommand struct {
	command.Connection
	user, mechanism, authority string
	registry, worker           string
	noTLS                      bool
}

func newLogin(e *Env) *cobra.Command {
	l := &loginCommand{Connection: command.Connection{Env: e}}
	cmd := &cobra.Command{
		Use: "login PROFILE", Short: "log in to a cluster, and save the connection for later commands",
		Args: cobra.ExactArgs(1), ValidArgsFunction: l.CompleteProfiles,
		Long: "Connect to a cluster and, if that works, save addresses and credentials as a profile, which\n" +
			"later commands use. The password of --user is asked for, or read from standard input.\n" +
			"For client certificates, OAuth and Kerberos, give their properties with --client-config.\n" +
			"--registry and --connect save the addresses that gregor schema and gregor connect use.",
		Example: "  gregor login prod --brokers kafka-1.example:9092 --user alice --ca ca.pem\n" +
			"  gregor login local --client-config gregor-data/security/admin.properties",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := command.CheckNotEmpty(cmd, "registry", "connect"); err != nil {
				return err
			}
			return l.run(cmd.Context(), args[0])
		},
	}
	f := cmd.Flags()
	f.StringVarP(&l.Brokers, "brokers", "b", "", "brokers to connect to, host or host:port with commas between; by default, those of --client-config, or "+command.DefaultBroker)
	f.StringVar(&l.File, "client-config", "", "file of Kafka client properties to copy into the profile")
	l.AddPropertyFlag(f)
	f.StringVarP(&l.user, "user", "u", "", "log in with this name and a password")
	f.StringVar(&l.mechanism, "mechanism", "", "SASL mechanism for --user: SCRAM-SHA-512 (default), SCRAM-SHA-256 or PLAIN")
	f.StringVar(&l.authority, "ca", "", "PEM file of the CA that signed the brokers' certificates; by default, the CAs that this machine trusts")
	f.BoolVar(&l.noTLS, "no-tls", false, "connect without encryption")
	f.StringVar(&l.registry, "registry", "", "URLs of the cluster's schema registry, with commas between")
	f.StringVar(&l.worker, "connect", "", "URL of the REST API of one of the cluster's Connect workers")
	f.BoolVar(&l.JSON, "json", false, "print JSON, for programs")
	return cmd
}

func (l *loginCommand) run(ctx context.Context, name string) error {
	switch err := l.Env.Profiles.Check(name); {
	case err != nil:
		return command.Usage(err)
	case l.noTLS && l.authority != "":
		return command.Usagef("--ca and --no-tls cannot be used together")
	case l.mechanism != "" && l.user == "":
		return command.Usagef("--mechanism needs --user")
	}
	p, err := l.Properties()
	if err != nil {
		return err
	}
	l.Brokers = bootstrap.Canonical(cmp.Or(l.Brokers, p["bootstrap.servers"], command.DefaultBroker))
	p["bootstrap.servers"], p["security.protocol"] = l.Brokers, l.protocol(p["security.protocol"])
	for _, step := range []func(client.Properties) error{absolutePaths, l.addServices, l.addAuthority, l.addUser} {
		if err := step(p); err != nil {
			return err
		}
	}
	if err := l.try(ctx, p); err != nil {
		return fmt.Errorf("the profile is not saved: %w", err)
	}
	l.shareLoginWithRegistry(p)
	l.reportDroppedServices(name, p)
	if err := l.Env.Profiles.Save(name, p); err != nil {
		return err
	}
	l.tryServices(ctx, name)
	return useProfile(&l.Connection, name)
}

// protocol returns security.protocol by the flags and the value in the file.
func (l *loginCommand) protocol(inFile string) string {
	inFile = strings.ToUpper(strings.TrimSpace(inFile))
	transport, sasl := strings.CutPrefix(inFile, "SASL_")
	switch {
	case l.noTLS:
		transport = "PLAINTEXT"
	case l.authority != "", inFile == "" && (l.File == "" || l.user != ""):
		transport = "SSL"
	}
	if sasl || l.user != "" {
		return "SASL_" + transport
	}
	return cmp.Or(transport, "PLAINTEXT")
}

// absolutePaths makes the properties independent of the working directory.
func absolutePaths(p client.Properties) (err error) {
	for name, value := range p {
		isPath := strings.HasSuffix(name, ".location") || strings.HasSuffix(name, ".file")
		value = strings.TrimSpace(value)
		if isPath && value != "" && !strings.Contains(value, "${") {
			if p[name], err = filepath.Abs(value); err != nil {
				return err
			}
		}
	}
	return nil
}

func (l *loginCommand) addAuthority(p client.Properties) error {
	if l.authority == "" {
		return nil
	}
	text, err := os.ReadFile(l.authority)
	if err == nil {
		text, err = textfile.Decode(text)
	}
	if err != nil {
		return fmt.Errorf("--ca: %w", err)
	}
	if !x509.NewCertPool().AppendCertsFromPEM(text) {
		return fmt.Errorf("--ca: %s has no certificate in PEM", l.authority)
	}
	delete(p, "ssl.truststore.location")
	delete(p, "ssl.truststore.password")
	p["ssl.truststore.type"] = "PEM"
	p["ssl.truststore.certificates"] = string(text)
	return nil
}

func (l *loginCommand) addUser(p client.Properties) (err error) {
	if l.user == "" {
		return nil
	}
	mechanism := strings.ToUpper(strings.TrimSpace(cmp.Or(l.mechanism, p["sasl.mechanism"], config.ScramSHA512)))
	if _, ok := client.ScramMechanism(mechanism); !ok && mechanism != config.Plain {
		return command.Usagef("--user needs the mechanism SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN, not %s", mechanism)
	}
	var password string
	if f, ok := l.Env.In.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		password, err = askPassword(&l.Connection, f, "Password for "+l.user+": ") // once: the broker checks it
	} else {
		err = needPassword(&l.Connection, l.user, &password)
	}
	if err != nil {
		return err
	}
	if !utf8.ValidString(l.user + password) {
		return errors.New("the name and the password must be UTF-8")
	}
	command.SetLogin(p, mechanism, l.user, password)
	return nil
}

// try sends a request that needs a login, but no rights.
func (l *loginCommand) try(ctx context.Context, p client.Properties) error {
	opts, err := client.Properties{"client.id": "gregor-cli"}.Merge(p).Options(l.Env.Err)
	if err != nil {
		return err
	}
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, l.Deadline())
	defer cancel()
	switch err = cl.Ping(ctx); {
	case err == nil || command.DialError(err) != nil:
		return l.ExplainError(err)
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("%w. Give the CA's certificate with --ca; gregor server --secure writes it to security/ca.pem", l.ExplainError(err))
	}
	return fmt.Errorf("%w (the protocol was %s; see --user and --no-tls)", l.ExplainError(err), p["security.protocol"])
}
