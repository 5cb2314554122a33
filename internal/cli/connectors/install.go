// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/connect"
	"gregor/internal/cli/command"
	"gregor/internal/cli/connectors/install"
	"gregor/internal/service/connect/java"
	"gregor/internal/service/connect/jvm"
	"gregor/internal/service/connect/plugindir"
)

// repositoryVariable keeps a repository's password out of the command line.
const repositoryVariable = "MAVEN_REPOSITORY"

// defaultRepository can be set by release/compile, so that the users of a build need no Maven.
var defaultRepository string

const installHelp = `Install Java plug-ins on this machine, together with Kafka's worker, which runs them on Java 17 or later.
Their connectors are then created like built-in ones. In a cluster, install them on every worker.
A plug-in's code runs with all permissions of your user, already during the installation.

PLUGIN is one of these:
  a short name       %s
  Maven coordinates  GROUP:ARTIFACT:VERSION, whose dependencies your mvn resolves; with :TYPE[:CLASSIFIER], one file
  a local path       a zip (also from Confluent Hub), tar.gz, jar or directory of one plug-in

An upgrade that drops a class is refused if a connector of the worker at --url uses that class.`

// installation holds the flags of install.
type installation struct {
	command.Connection
	dir, javaHome string
	repositories  []string
	workerURL     string
	force         bool
	request       install.Request
	login         workerLogin
}

func connectInstall(e *command.Env) *cobra.Command {
	in := &installation{Connection: command.Connection{Env: e}}
	var names []string
	for _, short := range plugindir.ShortNames() {
		names = append(names, short.Name)
	}

	cmd := in.AddFlags(&cobra.Command{
		Use: "install PLUGIN...", Short: "install Java connectors on this machine", Args: namesConnectors(cobra.ArbitraryArgs),
		Long: fmt.Sprintf(installHelp, strings.Join(names, ", ")),
		Example: "  gregor connect install debezium-mysql avro\n" +
			"  gregor connect install org.mongodb.kafka:mongo-kafka-connect:2.0.1:jar:all\n" +
			"  gregor connect install acme-connector-1.2.zip --add driver.jar\n" +
			"  gregor connect install --add-user connect-java --topic 'shop*'",
		ValidArgsFunction: cobra.FixedCompletions(names, cobra.ShellCompDirectiveDefault),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkInstallFlags(cmd, len(args)); err != nil {
				return err
			}
			return in.run(cmd.Context(), args)
		},
	})

	addDirFlag(cmd, &in.dir)
	f := cmd.Flags()
	f.StringArrayVar(&in.repositories, "repository", nil, "URL or directory of a Maven repository; may be repeated, and $"+repositoryVariable+
		" is asked last; without any, mvn downloads the files")
	addURLFlag(cmd, &in.workerURL)
	f.BoolVar(&in.force, "force", false, "do not ask the worker whether connectors use a class that an upgrade drops")
	f.StringVar(&in.javaHome, "java-home", "", "Java with which the classes are checked; by default, $JAVA_HOME or the one on the PATH")
	f.StringVar(&in.request.SHA256, "sha256", "", "checksum that the archive or jar must have")
	f.StringVar(&in.request.Name, "name", "", "name of the installed plug-in; one of that name is replaced")
	f.StringArrayVar(&in.request.Libraries, "add", nil, "path or coordinates of a library that the plug-in needs, such as a driver; may be repeated")
	f.StringVar(&in.request.KafkaHome, "kafka-home", "", "take the worker's jars from this Apache Kafka 4.x instead of downloading them")
	f.StringVar(&in.login.user, "add-user", "", "add this user and its ACLs to the cluster, and save it as the login of Kafka's worker")
	f.StringArrayVar(&in.login.topics, "topic", nil, "with --add-user: topic or PREFIX* that Java connectors may create, write and read; may be repeated")
	f.StringVar(&in.login.group, "group-id", "connect-cluster", "with --add-user: the group.id of Gregor's workers")
	return cmd
}

func addDirFlag(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "dir", "", "directory of Java plug-ins, the worker's gregor.connect.java.dir; by default, $"+plugindir.Variable+
		", "+plugindir.SystemDir+" if that exists, or gregor/java in the user's configuration directory")
}

func pluginDir(flag string) (string, error) { return filepath.Abs(cmp.Or(flag, plugindir.Default())) }

func checkInstallFlags(cmd *cobra.Command, plugins int) error {
	given := func(names ...string) bool { return slices.ContainsFunc(names, cmd.Flags().Changed) }
	switch {
	case plugins == 0 && (!given("add-user") || given("kafka-home")):
		return command.Usagef("expected a plug-in, such as debezium-mysql (see gregor connect install --help)")
	case plugins != 1 && given("sha256", "name", "add"):
		return command.Usagef("--sha256, --name and --add need exactly one plug-in")
	case !given("add-user") && given("topic", "group-id", "brokers"):
		return command.Usagef("plug-ins are installed on this machine only; the flags for a cluster and its topics need --add-user")
	case !given("add-user", "url") && given("profile", "client-config"):
		return command.Usagef("plug-ins are installed on this machine only; a login needs --add-user, or --url to check an upgrade")
	}
	return command.CheckNotEmpty(cmd, "dir", "url", "java-home", "sha256", "name", "kafka-home", "add-user", "group-id")
}

func (in *installation) run(ctx context.Context, sources []string) error {
	dir, err := pluginDir(in.dir)
	if err != nil {
		return err
	}
	if err := in.installAll(ctx, dir, sources); err != nil {
		return err
	}

	file := filepath.Join(dir, plugindir.ClientConfigFile)
	if in.login.user != "" {
		cluster := &command.Connection{Env: in.Env, Brokers: in.Brokers, File: in.File, Profile: in.Profile, JSON: in.JSON}
		return in.login.add(ctx, cluster, file)
	}
	if _, err := os.Stat(file); err != nil {
		fmt.Fprintln(in.Env.Err, "If the cluster requires a login, add one for Java connectors: gregor connect install --add-user connect-java --topic 'PREFIX*'")
	}
	return nil
}

func (in *installation) installAll(ctx context.Context, dir string, sources []string) error {
	if len(sources) == 0 {
		return nil
	}
	runtime, err := jvm.Find(ctx, in.javaHome)
	if err != nil {
		return err
	}

	installer := install.Installer{
		Dir: dir, Lists: install.Embedded(), Scan: install.ScanWith(runtime), Log: in.Env.Err,
		Progress: func(label string, size int64) io.WriteCloser {
			return forgivingBar{command.ProgressBar(in.Env, size, label)}
		},
		CheckLoss: in.checkLoss,
	}
	if installer.Repositories, err = parseRepositories(in.repositories, os.Getenv(repositoryVariable)); err != nil {
		return err
	}

	for _, source := range sources {
		request := in.request
		request.Source = source
		result, err := installer.Install(ctx, request)
		if err != nil {
			return fmt.Errorf("not installed: %s", command.WithoutControlCodes(err.Error())) // It may quote the plug-in.
		}
		if err := in.print(result); err != nil {
			return err
		}
	}
	return nil
}

// parseRepositories returns those of the flags and of the variable, or else the default of this build.
func parseRepositories(flags []string, variable string) (repositories []install.Repository, _ error) {
	if slices.Contains(flags, "") {
		return nil, command.Usagef("--repository is empty")
	}
	if len(flags) == 0 {
		variable = cmp.Or(variable, defaultRepository)
	}

	for _, address := range flags {
		parsed, err := install.ParseRepository(address)
		if err != nil {
			return nil, err
		}
		repositories = append(repositories, parsed)
	}

	// A variable that is unset or wrong does not fail a command whose flags may be enough.
	parsed, err := install.ParseRepository(variable)
	switch {
	case err == nil && !slices.Contains(flags, variable):
		return append(repositories, parsed), nil
	case variable == "" || len(flags) > 0:
		return repositories, nil
	}
	return nil, err
}

func (in *installation) checkLoss(ctx context.Context, before, after plugindir.Directory) error {
	if in.force {
		return nil
	}
	worker := &workerConnection{address: in.workerURL}
	worker.Connection = command.Connection{Env: in.Env, File: in.File, Profile: in.Profile, Overrides: in.Overrides}
	return worker.checkNoneUses(ctx, before, after)
}

// shadowWarnings names the installed connectors in whose place a built-in one would run.
func shadowWarnings(installed []plugindir.Class, builtIn []connect.Plugin) (warnings []string) {
	for _, class := range installed {
		i := slices.IndexFunc(builtIn, func(p connect.Plugin) bool {
			_, matches := p.Match(class.Name)
			return matches
		})
		if i >= 0 && class.IsConnector() {
			warnings = append(warnings, fmt.Sprintf("%s also names the built-in %s, which runs unless a connector has %s=%s",
				class.Name, builtIn[i].Name, java.RuntimeProperty, java.RuntimeName))
		}
	}
	return warnings
}

// forgivingBar accepts more bytes than expected, so that the checksum reports such a file, and not the bar.
type forgivingBar struct{ io.WriteCloser }

func (b forgivingBar) Write(p []byte) (int, error) {
	_, _ = b.WriteCloser.Write(p)
	return len(p), nil
}

func (in *installation) print(result install.Result) error {
	printWarnings(in.Env, result.Warnings)
	if in.Env.Plugins != nil {
		printWarnings(in.Env, shadowWarnings(result.Plugin.Classes, in.Env.Plugins()))
	}

	plugin := result.Plugin
	verb := "installed"
	if !result.Changed {
		verb = "already installed:"
	}
	lines := []string{fmt.Sprintf("%s %s %s in %s", verb, plugin.Name, plugin.Version, plugin.Path)}
	for _, class := range mainClasses(plugin.Classes) {
		lines = append(lines, "  "+class.Type+": "+class.Name)
	}
	lines = append(lines, "  licence: "+plugin.License)
	return in.PrintResult(installedPlugin(plugin), "%s", command.WithoutControlCodes(strings.Join(lines, "\n")))
}
