// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/base/lazyregexp"
	"gregor/internal/base/textfile"
)

// Java's clients without sasl.jaas.config log in with the entry KafkaClient of the JAAS file that the JVM's options name.
// Connectors get that file by a config provider, so that no password is stored in a topic.

const (
	jaasEntries  = "gregor.jaas.entries"
	jaasProvider = "gregorjaas"
)

var (
	jaasOption = lazyregexp.New(`-Djava\.security\.auth\.login\.config==?(?:file:)?(\S+)`)
	// jaasToken matches a quoted text, a comment, a word or a brace.
	jaasToken = lazyregexp.New(`"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|//.*|(?s:/\*.*?\*/)|[\w.]+|[{}]`)
)

// clientEntry returns the content of the entry KafkaClient of a JAAS file, or "".
func clientEntry(text string) string {
	start, name := -1, ""
	for _, at := range jaasToken().FindAllStringIndex(text, -1) {
		switch token := text[at[0]:at[1]]; {
		case strings.HasPrefix(token, "/"):
		case token == "{" && name == "KafkaClient":
			start = at[1]
		case token == "}" && start >= 0:
			return strings.TrimSpace(text[start:at[0]])
		default:
			name = token
		}
	}
	return ""
}

// lacksLogin reports whether a client uses SASL and has no credentials.
func lacksLogin(p connect.Config) bool {
	usesSASL := strings.HasPrefix(strings.ToUpper(p.String("security.protocol")), "SASL_")
	hasOAuth := p.Has("sasl.oauthbearer.client.credentials.client.id") || len(p.Prefixed("sasl.oauthbearer.assertion.")) > 0 ||
		strings.HasPrefix(p.String("sasl.oauthbearer.token.endpoint.url"), "file:")
	return usesSASL && !p.Has("sasl.jaas.config") && !hasOAuth
}

// useJAASFile gives the login of the JAAS file to the flows that need it. It reads no file if none does.
func (f File) useJAASFile(resolved connect.Config, jvmOptions string) error {
	options := jaasOption().FindAllStringSubmatch(jvmOptions, -1)
	if options == nil {
		return nil
	}
	path := options[len(options)-1][1]

	for _, flow := range f.Flows {
		inTarget := lacksLogin(clusterProperties(resolved, flow.Target))
		inSource := flow.Enabled && lacksLogin(clusterProperties(resolved, flow.Source))
		if !inTarget && !inSource {
			continue
		}

		entry, err := readClientEntry(path)
		if err != nil {
			return fmt.Errorf("the JAAS file of KAFKA_OPTS: %w", err)
		}
		if inTarget {
			flow.Worker["sasl.jaas.config"] = entry
		}
		flow.referToJAASFile(path)
	}
	return nil
}

func readClientEntry(path string) (string, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	if data, err = textfile.Decode(data); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}

	entry := clientEntry(string(data))
	if entry == "" {
		return "", fmt.Errorf("%s has no entry KafkaClient; add one, or set sasl.jaas.config", path)
	}
	return entry, nil
}

func (f Flow) referToJAASFile(path string) {
	providers := slices.Concat(connect.Config(f.Worker).List("config.providers"), []string{jaasProvider})
	f.Worker["config.providers"] = strings.Join(providers, ",")
	f.Worker["config.providers."+jaasProvider+".class"] = "org.apache.kafka.common.config.provider.DirectoryConfigProvider"
	f.Worker["config.providers."+jaasProvider+".param.allowed.paths"] = path
	for _, c := range f.Connectors {
		c[jaasEntries] = fmt.Sprintf("${%s:%s:%s}", jaasProvider, filepath.Dir(path), filepath.Base(path))
	}
}
