// SPDX-License-Identifier: Apache-2.0

package container

import (
	"io/fs"
	"slices"
	"strings"
	"testing"
)

func noFile(string) ([]byte, error) { return nil, fs.ErrNotExist }

// read fails the test where the environment is refused.
func read(t *testing.T, environ ...string) Settings {
	t.Helper()
	s, err := Read(environ, noFile)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestVariablesBecomeProperties(t *testing.T) {
	// The names of KafkaDockerWrapperTest and of the usage guide of apache/kafka.
	s := read(t,
		"KAFKA_TOOLS_LOG4J_LOGLEVEL=TRACE",
		"KAFKA_VALID_PROPERTY=Value",
		"SOME_VARIABLE=Some Value",
		"KAFKA_VALID___PROPERTY__ALL_CASES=All Cases Value",
		"KAFKA_KAFKA_VALID_PROPERTY=Value",
		"KAFKA_ABC___DEF=dash", "KAFKA_ABC__DEF=underscore", "KAFKA_ABC_DEF=dot",
		"KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=",
		"KAFKA_MESSAGE=a=b",
		// As Kafka's wrapper writes them.
		"KAFKA_A____B=4", "KAFKA_A_____B=5", "KAFKA_A______B=6", "KAFKA__X=u", "KAFKA_X_=v", "KAFKA_=", "KAFKA_log.retention.ms=5",
		"KAFKA_WITH SPACE=s", "KAFKA_ESCAPED=a\\tb\\\\", "KAFKA_TWO_LINES=one\ntwo=2",
		"KAFKA_OPEN=C:\\", // but this one
	)
	want := []string{
		".x=u", "=", "a--b=6", "a-.b=4", "a-_b=5",
		"abc-def=dash", "abc.def=dot", "abc_def=underscore", "escaped=a\\tb\\\\",
		"kafka.valid.property=Value", "log.retention.ms=5", "message=a=b",
		"open=C:\\\\", "ssl.endpoint.identification.algorithm=", "two.lines=one\ntwo=2", "valid-property_all.cases=All Cases Value", "valid.property=Value",
		"with space=s", "x.=v",
	}
	if !slices.Equal(s.Lines, want) {
		t.Errorf("lines are\n%q, want\n%q", s.Lines, want)
	}
	if !slices.Equal(s.Ignored, []string{"KAFKA_TOOLS_LOG4J_LOGLEVEL"}) {
		t.Errorf("ignored are %q", s.Ignored)
	}
}

func TestJVMVariablesAreIgnored(t *testing.T) {
	s := read(t, "KAFKA_HEAP_OPTS=-Xmx1g", "KAFKA_OPTS=-Dx=y", "KAFKA_JMX_PORT=9101", "KAFKA_JMX_HOSTNAME=localhost",
		"KAFKA_VERSION=4.4.0", "KAFKA_GC_LOG_OPTS=")
	if len(s.Lines) != 0 || !slices.Equal(s.Ignored, []string{"KAFKA_HEAP_OPTS", "KAFKA_JMX_HOSTNAME", "KAFKA_JMX_PORT", "KAFKA_OPTS"}) {
		t.Errorf("lines %q, ignored %q", s.Lines, s.Ignored)
	}
}

func TestLastVariableWins(t *testing.T) { // arguments stand behind the environment
	if s := read(t, "KAFKA_NODE_ID=1", "KAFKA_NODE_ID=2"); !slices.Equal(s.Lines, []string{"node.id=2"}) {
		t.Errorf("lines are %q", s.Lines)
	}
}

func TestClusterID(t *testing.T) {
	for value, want := range map[string]string{"": DefaultClusterID, "4L6g3nShT-eMCtK--X86sw": "4L6g3nShT-eMCtK--X86sw"} {
		if s := read(t, "CLUSTER_ID="+value); s.ClusterID != want {
			t.Errorf("CLUSTER_ID=%s gives %s", value, s.ClusterID)
		}
	}
	for _, value := range []string{" ", "id ", "id\n", `a\b`, "ü"} {
		if _, err := Read([]string{"CLUSTER_ID=" + value}, noFile); err == nil {
			t.Errorf("CLUSTER_ID=%q is taken", value)
		}
	}
}

func TestListenersFollowAdvertisedOnes(t *testing.T) {
	const advertised = "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT_HOST://localhost:9092,PLAINTEXT://broker:19092"
	for _, c := range []struct {
		environ []string
		want    string // "" for none
	}{
		{[]string{advertised}, "PLAINTEXT_HOST://0.0.0.0:9092,PLAINTEXT://0.0.0.0:19092"},
		{[]string{advertised, "KAFKA_LISTENERS="}, "PLAINTEXT_HOST://0.0.0.0:9092,PLAINTEXT://0.0.0.0:19092"},
		{[]string{advertised, "KAFKA_LISTENERS=PLAINTEXT://:1"}, "PLAINTEXT://:1"},
		{[]string{"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://[fd00::1]:9092,HOST://x:1"}, "PLAINTEXT://[::]:9092,HOST://0.0.0.0:1"},
		{[]string{"KAFKA_NODE_ID=1"}, ""},
	} {
		got := ""
		for _, line := range read(t, c.environ...).Lines {
			if value, ok := strings.CutPrefix(line, "listeners="); ok {
				got = value
			}
		}
		if got != c.want {
			t.Errorf("%q gives listeners=%s, want %s", c.environ, got, c.want)
		}
	}
}

func TestControllerAdvertisesNothing(t *testing.T) {
	last := read(t, "KAFKA_PROCESS_ROLES=controller", "KAFKA_ADVERTISED_LISTENERS=")
	if !slices.Equal(last.Lines, []string{"process.roles=controller"}) {
		t.Errorf("lines are %q", last.Lines)
	}
	_, err := Read([]string{"KAFKA_PROCESS_ROLES=controller", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://x:9092"}, noFile)
	if err == nil || !strings.Contains(err.Error(), "KAFKA_ADVERTISED_LISTENERS") {
		t.Errorf("a controller that advertises: %v", err)
	}
}

func TestKeyStoresComeFromSecrets(t *testing.T) {
	files := map[string]string{
		"/etc/kafka/secrets/kafka01.keystore.jks":   "binary",
		"/etc/kafka/secrets/kafka.truststore.jks":   "binary",
		"/etc/kafka/secrets/kafka_ssl_key_creds":    "one\n",
		"/etc/kafka/secrets/kafka_keystore_creds":   "two\n",
		"/etc/kafka/secrets/kafka_truststore_creds": "three",
	}
	readFile := func(path string) ([]byte, error) {
		if content, ok := files[path]; ok {
			return []byte(content), nil
		}
		return nil, &fs.PathError{Op: "open", Path: path, Err: fs.ErrNotExist}
	}
	environ := []string{
		"KAFKA_ADVERTISED_LISTENERS=SSL://localhost:9093,SSL-INTERNAL://broker:19093",
		"KAFKA_SSL_KEYSTORE_FILENAME=kafka01.keystore.jks",
		"KAFKA_SSL_KEYSTORE_CREDENTIALS=kafka_keystore_creds",
		"KAFKA_SSL_KEY_CREDENTIALS=kafka_ssl_key_creds",
		"KAFKA_SSL_TRUSTSTORE_FILENAME=kafka.truststore.jks",
		"KAFKA_SSL_TRUSTSTORE_CREDENTIALS=kafka_truststore_creds",
		"KAFKA_SSL_CLIENT_AUTH=required",
	}
	s, err := Read(environ, readFile)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"ssl.keystore.location=/etc/kafka/secrets/kafka01.keystore.jks", "ssl.key.password=one", "ssl.keystore.password=two",
		"ssl.truststore.location=/etc/kafka/secrets/kafka.truststore.jks", "ssl.truststore.password=three",
	} {
		if !slices.Contains(s.Lines, want) {
			t.Errorf("%s is missing in %q", want, s.Lines)
		}
	}
	delete(files, "/etc/kafka/secrets/kafka_truststore_creds")
	if _, err := Read(environ, readFile); err == nil || !strings.Contains(err.Error(), "KAFKA_SSL_TRUSTSTORE_CREDENTIALS") {
		t.Errorf("with a file missing: %v", err)
	}
	if _, err := Read(environ[:1], readFile); err == nil || !strings.Contains(err.Error(), "KAFKA_SSL_KEYSTORE_FILENAME") {
		t.Errorf("with a variable missing: %v", err)
	}
}

func TestLogLevel(t *testing.T) {
	for value, want := range map[string]string{"WARN": "warn", "trace": "debug", "OFF": "error", "": "", "LOUD": ""} {
		var lines []string
		if want != "" {
			lines = []string{"gregor.log.level=" + want}
		}
		if s := read(t, "KAFKA_LOG4J_ROOT_LOGLEVEL="+value); !slices.Equal(s.Lines, lines) {
			t.Errorf("%s gives %q", value, s.Lines)
		}
	}
	last := read(t, "KAFKA_LOG4J_ROOT_LOGLEVEL=WARN", "KAFKA_GREGOR_LOG_LEVEL=debug")
	if !slices.Equal(last.Lines, []string{"gregor.log.level=debug"}) {
		t.Errorf("gregor's own setting does not win: %q", last.Lines)
	}
}

func TestServerProperties(t *testing.T) {
	for _, c := range []struct{ name, mounted, line, want string }{
		{"file and variable", "mounted.config=mounted value", "env.config=env value", "mounted.config=mounted value\nenv.config=env value"},
		{"variable", "", "env.config=env value", "\nenv.config=env value"},
		{"file", "mounted.config=mounted value", "", "mounted.config=mounted value"},
		{"nothing", "", "", "default.config=default value"},
		{"empty file", " \n \n ", "", "default.config=default value"},
	} {
		var lines []string
		if c.line != "" {
			lines = []string{c.line}
		}
		if got := string(ServerProperties([]byte(c.mounted), []byte("default.config=default value"), lines)); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
