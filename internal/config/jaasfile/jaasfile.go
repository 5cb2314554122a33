// SPDX-License-Identifier: Apache-2.0

// Package jaasfile reads the JAAS file that the options of a JVM name. Its errors never repeat the file's text.
package jaasfile

import (
	"fmt"
	"strings"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/base/textfile"
)

// File has the login modules of each entry, such as KafkaServer. Each has the form of sasl.jaas.config.
type File map[string][]string

// Path returns the file that the options of a JVM name, or "".
func Path(jvmOptions string) string {
	path := systemProperties(jvmOptions)["java.security.auth.login.config"]
	return strings.TrimPrefix(strings.TrimPrefix(path, "="), "file:")
}

func systemProperties(jvmOptions string) map[string]string {
	properties := map[string]string{"/": "/"}
	for option := range strings.FieldsSeq(jvmOptions) {
		if assignment, ok := strings.CutPrefix(strings.Trim(option, `"'`), "-D"); ok {
			name, value, _ := strings.Cut(assignment, "=")
			properties[name] = value
		}
	}
	return properties
}

var (
	// token matches a quoted text, a comment, a word or any other character.
	token     = lazyregexp.New(`"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|//[^\r\n]*|(?s:/\*.*?\*/)|[^\s{};="'/]+|\S`)
	reference = lazyregexp.New(`\$\{[^}]*\}`)
	escaper   = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `'`, `\'`, "\n", `\n`, "\r", `\r`)
)

// Quote returns a text as the name or the value of an option.
func Quote(text string) string { return `"` + escaper.Replace(text) + `"` }

// Parse reads a file. As in Java, ${name} stands for the value of -Dname in the JVM's options.
func Parse(data []byte, jvmOptions string) (File, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}

	text := string(data)
	p := parser{file: File{}, properties: systemProperties(jvmOptions)}
	for _, at := range token().FindAllStringIndex(text, -1) {
		if problem := p.take(text[at[0]:at[1]]); problem != "" {
			return nil, fmt.Errorf("line %d: %s", 1+strings.Count(text[:at[0]], "\n"), problem)
		}
	}
	if p.entry != "" || len(p.words) > 0 {
		return nil, fmt.Errorf("line %d: the last entry is not closed", 1+strings.Count(strings.TrimSpace(text), "\n"))
	}
	return p.file, nil
}

type parser struct {
	file       File
	properties map[string]string
	entry      string   // The entry that is open, or "".
	words      []string // The tokens since the last brace or semicolon.
}

// take reads the next token, and returns what is wrong with it.
func (p *parser) take(token string) (problem string) {
	switch {
	case strings.HasPrefix(token, "//"), strings.HasPrefix(token, "/*"):
	case token == `"`, token == "'":
		return "a quote is not closed on its line"
	case token == "{":
		if p.entry != "" || len(p.words) != 1 {
			return "expected the name of one entry before the brace"
		}
		p.entry, p.words = strings.Trim(p.words[0], `"`), nil
		if p.file[p.entry] != nil {
			return "an earlier entry has the same name"
		}
	case token == "}":
		if len(p.words) > 0 {
			return "the semicolon after the login module is missing"
		}
		p.entry = ""
	case token == ";" && len(p.words) == 0:
	case token == ";":
		if p.entry == "" {
			return "a login module must be in an entry, such as KafkaServer { ... };"
		}
		p.file[p.entry] = append(p.file[p.entry], strings.Join(p.words, " ")+";")
		p.words = nil
	default:
		p.words = append(p.words, reference().ReplaceAllStringFunc(token, func(name string) string {
			value, ok := p.properties[name[2:len(name)-1]]
			if !ok {
				problem = "a ${...} names no -D option of KAFKA_OPTS"
			}
			return escaper.Replace(value)
		}))
	}
	return problem
}

var moduleClasses = map[string]string{
	"PLAIN": ".PlainLoginModule", "SCRAM-SHA-256": ".ScramLoginModule", "SCRAM-SHA-512": ".ScramLoginModule",
	"OAUTHBEARER": ".OAuthBearerLoginModule", "GSSAPI": ".Krb5LoginModule",
}

// Login returns the value of sasl.jaas.config that an entry has for a mechanism, or "".
func (f File) Login(entry, mechanism string) string {
	suffix, known := moduleClasses[mechanism]
	var modules []string
	for _, module := range f[entry] {
		class, _, _ := strings.Cut(module, " ")
		if known && strings.HasSuffix(class, suffix) {
			modules = append(modules, module)
		}
	}
	return strings.Join(modules, " ")
}

// ListenerLogin is Login for a broker's listener. As in Kafka, the listener's own entry wins over the entry KafkaServer.
func (f File) ListenerLogin(listener, mechanism string) string {
	entry := strings.ToLower(listener) + ".KafkaServer"
	if f[entry] == nil {
		entry = "KafkaServer"
	}
	return f.Login(entry, mechanism)
}
