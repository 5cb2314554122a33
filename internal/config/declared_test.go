// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func shownArgument(arg string) string { return arg[:SecretStart("", arg)] }

func TestEveryPasswordIsHidden(t *testing.T) {
	plain, err := Load(Options{})
	if err != nil {
		t.Fatal(err)
	}

	for _, p := range Brokers.All() {
		pair := p.Name + "=" + canary
		if !p.Sensitive() {
			// A word may hide more than the type does, so that it need not be shown.
			if !MayShow(p.Name) {
				t.Errorf("%s is not a password, but may not be shown", p.Name)
			}
			continue
		}

		for _, form := range []string{"%s", "--override=%s", "-o%s", "a=1,%s", "listener.name.a.%s", "registry.kafkastore.%s"} {
			if got := shownArgument(fmt.Sprintf(form, pair)); strings.Contains(got, canary) {
				t.Errorf("the process list shows %s, want no value", got)
			}
		}

		s, err := Load(Options{Overrides: []string{pair}})
		shown := fmt.Sprint(err)
		if err == nil {
			shown = fmt.Sprintf("%v %+v %+v %+v", s.Warnings(), s.describe(p.Name), s.Explain(), *s.Broker())
		}
		if strings.Contains(shown+fmt.Sprint(plain.ValidateBroker(map[string]string{p.Name: canary}, true)), canary) {
			t.Errorf("%s: an error, a warning or a description has the value", p.Name)
		}

		err = ValidateDynamic(map[string]string{p.Name: Hidden}, map[string]string{p.Name: canary}, true)
		if err == nil || !strings.Contains(err.Error(), "in place of a secret") {
			t.Errorf("%s: sending back %s gives %v, want a refusal", p.Name, Hidden, err)
		}
	}
}

// gregor export and the responses to CreateTopics print the values of these tables.
func TestOnlyBrokersHavePasswords(t *testing.T) {
	for _, p := range slices.Concat(Topics.All(), Groups.All(), ClientMetrics.All()) {
		if p.Sensitive() || p.Path != NotAPath {
			t.Errorf("%s is a password or a path, which only settings of brokers may be", p.Name)
		}
	}
}

func TestASettingThatSoundsSecretIsDeclaredSo(t *testing.T) {
	for _, p := range Brokers.All() {
		isAboutOne := p.Path != NotAPath || strings.Contains(p.Name, ".class") || strings.HasSuffix(p.Name, ".id")
		isChoice := strings.Contains(p.Valid.Why, "must be one of")
		if p.Type == String && !isChoice && SuggestsCredential(p.Name) && !isAboutOne {
			t.Errorf("%s has the type string, want password", p.Name)
		}
	}
}

func TestUndeclaredArgumentsAreHidden(t *testing.T) {
	for arg, want := range map[string]string{
		"plugin.of.tomorrow=x":                  "plugin.of.tomorrow=",
		"retention.ms=1,query.masked=x":         "retention.ms=1,query.masked=",
		"-Xa.b=x":                               "-Xa.b=",
		"token=x":                               "token=",
		"gateway.basic.auth.user.info=me:x":     "gateway.basic.auth.user.info=",
		"gregor.tier.azure.account.key=x":       "gregor.tier.azure.account.key=",
		"gregor.tier.store.url=http://h/?sig=x": "gregor.tier.store.url=http://h/?sig=",
		"a.b=x,c.d=https://me:y@h":              "a.b=",
		"--consumer.config=a.properties":        "--consumer.config=a.properties",
		"--override=process.roles=broker":       "--override=process.roles=broker",
		"registry.ssl.keystore.location=/k.pem": "registry.ssl.keystore.location=/k.pem",
		"/etc/kafka/server.properties":          "/etc/kafka/server.properties",
		"-log.level=debug":                      "-log.level=debug",
		"topics=orders":                         "topics=orders",
		"=":                                     "=",
	} {
		if got := shownArgument(arg); got != want {
			t.Errorf("%s is shown as %s, want %s", arg, got, want)
		}
	}
}

func TestEveryPathIsDeclared(t *testing.T) {
	mentionsPath := regexp.MustCompile(`(?i)\b(files?|dirs?|director(y|ies)|folders?|paths?|locations?|keytabs?|urls?)\b`)
	// These mention a path, but name no file that the node opens.
	others := regexp.MustCompile(`^(cordoned\.log\.dirs|config\.providers)$|\.(type|class\.name|access\.key\.id|proxy\.url|store\.url)$`)

	for _, p := range Brokers.All() {
		// The description of a further store's setting only refers to that of the first.
		text := p.Name + " " + p.Doc
		if strings.HasPrefix(p.Doc, "As `"+TierStorePrefix) {
			text = p.Name
		}

		isText := p.Type == String || p.Type == List
		if isText && p.Standing == Honoured && p.Path == NotAPath && mentionsPath.MatchString(text) && !others.MatchString(p.Name) {
			t.Errorf("%s seems to name a file, want its Path declared: %s", p.Name, p.Doc)
		}
	}
}

func TestEveryDeclaredPathIsAmongTheFiles(t *testing.T) {
	for _, p := range slices.Concat(Brokers.All(), foreignTable.All()) {
		if p.Path == NotAPath {
			continue
		}

		value := "/srv/own"
		if strings.HasSuffix(p.Name, ".url") {
			value = "file://" + value
		}
		s, err := Load(Options{Preset: map[string]string{
			"process.roles": "broker,controller", "node.id": "1", "listeners": "PLAINTEXT://:1", "gregor.tier.url": "/srv/first",
		}, Overrides: []string{p.Name + "=" + value}})
		if err != nil {
			t.Errorf("%s: %v", p.Name, err)
			continue
		}

		f := s.Files()
		byUse := map[PathUse][]string{PathData: f.Data, PathPrivate: f.Private, PathCredential: f.Credentials, PathPublic: f.Public}
		if !slices.Contains(byUse[p.Path], "/srv/own") || (p.Path == PathData && !slices.Contains(f.Private, "/srv/own")) {
			t.Errorf("%s: the files are %+v, want /srv/own among those of use %d", p.Name, f, p.Path)
		}
		if got, want := slices.Contains(s.Confidential(), "/srv/own"), p.Path != PathPublic; got != want {
			t.Errorf("%s: confidential is %v, want %v", p.Name, got, want)
		}
	}
}

func TestStoresAmongTheFiles(t *testing.T) {
	for settings, want := range map[string]string{
		"gregor.tier.url=s3://bucket/a":                                               "/d",
		"gregor.tier.url=/a gregor.restore.url=file:///b":                             "/a /b /d",
		"remote.log.storage.manager.class.name=" + localPlugin + " rsm.config.dir=/a": "/a/kafka-tiered-storage /d",
	} {
		s, err := Load(Options{Overrides: strings.Fields("log.dirs=/d log.dir=/unused " + settings)})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(s.Files().Data, " "); got != want {
			t.Errorf("%s: the data is in %s, want %s", settings, got, want)
		}
	}
}

func TestFilesOfALink(t *testing.T) {
	t.Chdir(t.TempDir())
	text := "config.providers=file\nconfig.providers.file.class=FileConfigProvider\nssl.keystore.location=/keys\nssl.key.password=${file:/pw:k}"
	if err := os.WriteFile("old.properties", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	s, err := Load(Options{Overrides: []string{"log.dirs=/d", "gregor.link.sources.dir=."}})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := strings.Join(s.Confidential(), " "), ". /d /keys /pw old.properties"; got != want {
		t.Errorf("the files are %s, want %s", got, want)
	}
}

func TestAConfigurationFileIsConfidentialWithASecret(t *testing.T) {
	t.Chdir(t.TempDir())
	for text, want := range map[string]bool{"num.partitions=2": false, "gateway.basic.auth.user.info=me:x": true} {
		if err := os.WriteFile("server.properties", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := Load(Options{File: "server.properties", SingleNode: true})
		if err != nil {
			t.Fatal(err)
		}
		if got := slices.Contains(s.Confidential(), "server.properties"); got != want {
			t.Errorf("%s: confidential is %v, want %v", text, got, want)
		}
	}
}
