// SPDX-License-Identifier: Apache-2.0

//go:build interop

package connectors

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

const (
	log4jAppender = `<RollingFile name="NAME" fileName="NAME/app.log" filePattern="NAME/ARCHIVE"><PatternLayout pattern="%c %m%n"/>
		<SizeBasedTriggeringPolicy size="20KB"/><DefaultRolloverStrategy max="99"/></RollingFile>`
	log4jLogger   = `<Logger name="NAME" level="info"><AppenderRef ref="NAME"/></Logger>`
	logbackLogger = `<appender name="NAME" class="ch.qos.logback.core.rolling.RollingFileAppender"><file>NAME/app.log</file>
		<encoder><pattern>%c %m%n</pattern></encoder><rollingPolicy class="ch.qos.logback.core.rolling.SizeAndTimeBasedRollingPolicy">
		<fileNamePattern>NAME/ARCHIVE</fileNamePattern><maxFileSize>20KB</maxFileSize></rollingPolicy></appender>
		<logger name="NAME"><appender-ref ref="NAME"/></logger>`
)

var loggerArchives = map[string]string{
	"log4j-date":      "app-%d{MM-dd-yyyy}-%i.log.gz",
	"log4j-counter":   "app-%i.log",
	"log4j-directory": "$${date:yyyy-MM}/app-%d{MM-dd-yyyy}-%i.log.gz",
	"logback-zip":     "app.%d{dd-MM-yyyy}.%i.log.zip",
	"logback-named":   "archived/app-%d.%i.log.gz",
}

// startLoggers returns a function that writes lines to each log of loggerArchives, and to one that logrotate then rotates.
func startLoggers(t *testing.T, dir string) (write func(lines []string)) {
	save := func(name, text string) { fixture.Check(t, os.WriteFile(dir+"/"+name, []byte(text), 0o600)) }
	java := exec.Command("java", "-XX:TieredStopAtLevel=1", "-cp", ".:"+fixture.Cache("loggers")+":"+fixture.Cache("loggers", "libs", "*"),
		"LogLines")
	var appenders, loggers, logback string
	for name, archive := range loggerArchives {
		java.Args = append(java.Args, name)
		fill := strings.NewReplacer("NAME", name, "ARCHIVE", archive).Replace
		if strings.HasPrefix(name, "log4j") {
			appenders, loggers = appenders+fill(log4jAppender), loggers+fill(log4jLogger)
		} else {
			logback += fill(logbackLogger)
		}
	}
	save("log4j2.xml", "<Configuration><Appenders>"+appenders+`</Appenders><Loggers><Root level="off"/>`+loggers+"</Loggers></Configuration>")
	save("logback.xml", "<configuration>"+logback+"</configuration>")
	fixture.Check(t, os.Mkdir(dir+"/logrotate", 0o755))

	java.Dir, java.Stderr = dir, t.Output()
	input, output := assert.Must(java.StdinPipe()), bufio.NewReader(assert.Must(java.StdoutPipe()))
	process.StartInTest(t, java)
	round := 0
	return func(lines []string) {
		fmt.Fprint(input, strings.Join(lines, "\n")+"\n\n")
		if answer, err := output.ReadString('\n'); answer != "\n" {
			t.Fatalf("the loggers say %q, %v", answer, err)
		}

		round++
		const directives = "%q {\nrotate 99\nmissingok\ncompress\ndateext\ndateformat -%%d-%%m-%%Y-%d\n}\n"
		save("logrotate.conf", fmt.Sprintf(directives, dir+"/logrotate/app.log", round))
		fixture.Check(t, exec.Command("logrotate", "-f", "-s", dir+"/state", dir+"/logrotate.conf").Run())
		save("logrotate/app.log", "logrotate "+strings.Join(lines, "\nlogrotate ")+"\n")
	}
}

func TestRotationsDuringOutages(t *testing.T) {
	t.Parallel()
	s, dir := fixture.StartGregor(t), t.TempDir()
	write, h := startLoggers(t, dir), logsHarness(t, s.Addr)
	written := 0
	writeRounds := func(rounds int) {
		for range rounds {
			var lines []string
			for range 30 {
				written++
				lines = append(lines, fmt.Sprintf("%0500d", written))
			}
			write(lines)
			time.Sleep(100 * time.Millisecond) // The agent sees some of the rotations.
		}
	}
	expectAll := func(when string) {
		want := written * (len(loggerArchives) + 1)
		h.Await(fmt.Sprint(want, " lines ", when), func() bool {
			return len(slices.Compact(slices.Sorted(slices.Values(h.Values("logs"))))) == want
		})
		if got := len(h.Values("logs")); got != want {
			t.Fatalf("%s: %d records, want %d", when, got, want)
		}
	}

	const properties = "connector.class=file-source\nfiles=*/*.log\nrotated.files=archived/{name}-*\ntopic=logs\n" +
		"value.converter=StringConverter\nexactly.once.support=required\n"
	fixture.Check(t, os.WriteFile(dir+"/agent.properties", []byte(properties), 0o600))
	startAgent := func() *process.Process {
		agent := exec.Command(fixture.Cache("gregor"), "connect", "run", "agent.properties", "-b", s.Addr)
		agent.Dir, agent.Stderr = dir, t.Output()
		return process.StartInTest(t, agent)
	}

	writeRounds(1)
	agent := startAgent()
	expectAll("at first")

	agent.Kill()
	writeRounds(8)
	startAgent()
	expectAll("after the agent was down")

	s.Stop()
	writeRounds(16)
	s.Start()
	expectAll("after the broker was down")
}
