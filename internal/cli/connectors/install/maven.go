// SPDX-License-Identifier: Apache-2.0

package install

import (
	"bufio"
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// Without a repository, the user's Maven downloads the files, so its mirrors, proxies, credentials and cache apply.

// mavenProject copies the artifacts at %s, without their dependencies, into its own directory.
const mavenProject = `<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>gregor</groupId><artifactId>download</artifactId><version>1</version><packaging>pom</packaging>
  <build><plugins><plugin>
    <artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version>
    <configuration><outputDirectory>.</outputDirectory><artifactItems>%s</artifactItems></configuration>
  </plugin></plugins></build>
</project>
`

// mavenItem is an artifact in mavenProject.
type mavenItem struct {
	XMLName    xml.Name `xml:"artifactItem"`
	Group      string   `xml:"groupId"`
	Name       string   `xml:"artifactId"`
	Version    string   `xml:"version"`
	Classifier string   `xml:"classifier,omitempty"`
	Type       string   `xml:"type"`
	File       string   `xml:"destFileName"`
}

// itemAt returns the artifact that a repository has at GROUP/NAME/VERSION/NAME-VERSION[-CLASSIFIER].TYPE.
func itemAt(file string) mavenItem {
	versionDir := path.Dir(file)
	nameDir := path.Dir(versionDir)
	item := mavenItem{
		Group:   strings.ReplaceAll(path.Dir(nameDir), "/", "."),
		Name:    path.Base(nameDir),
		Version: path.Base(versionDir),
		File:    path.Base(file),
	}

	ending := strings.TrimPrefix(item.File, item.Name+"-"+item.Version)
	item.Classifier, item.Type, _ = strings.Cut(strings.TrimPrefix(ending, "-"), ".")
	return item
}

// downloadWithMaven returns the paths of checked copies. Maven itself compares each download with the repository's sum.
func (in *Installer) downloadWithMaven(ctx context.Context, artifacts []artifact) ([]string, error) {
	project := filepath.Join(in.Dir, stagingFolder, "maven")
	if err := writeMavenProject(project, artifacts); err != nil {
		return nil, err
	}
	if err := runMaven(ctx, project, "dependency:copy", in.Log); err != nil {
		return nil, explainMaven(err)
	}

	var files []string
	for _, a := range artifacts {
		file := filepath.Join(project, path.Base(a.path))
		files = append(files, file)
		if a.sum == "" {
			continue
		}
		if err := a.check(file); err != nil {
			return nil, fmt.Errorf("%s from Maven: %w, or delete it from Maven's local repository", a.path, err)
		}
	}
	return files, nil
}

func writeMavenProject(dir string, artifacts []artifact) error {
	var items []mavenItem
	for _, a := range artifacts {
		items = append(items, itemAt(a.path))
	}
	text, err := xml.Marshal(items)
	if err != nil {
		return err
	}
	return writePOM(dir, fmt.Appendf(nil, mavenProject, text))
}

func writePOM(dir string, pom []byte) error {
	// Maven would keep an earlier file of the same name.
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	// It would also load the extensions of the nearest folder .mvn above the project.
	if err := os.MkdirAll(filepath.Join(dir, ".mvn"), 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "pom.xml"), pom, 0o644)
}

var errNoMaven = errors.New("Maven (mvn) is not on the PATH") //nolint:staticcheck // It begins with a name.

// explainMaven adds the next step to the failure of a download.
func explainMaven(err error) error {
	if errors.Is(err, errNoMaven) {
		return fmt.Errorf("no repository is named, and %w. "+
			"Give the URL of Maven Central or of a mirror with --repository, or install Maven", err)
	}
	return fmt.Errorf("%w. Run the command again, which keeps the complete files, or name a mirror or a directory with --repository", err)
}

func runMaven(ctx context.Context, project, goal string, log io.Writer) error {
	// By default Maven remembers a failed download for a day, and waits half an hour for a server that sends nothing.
	// The three properties set that timeout for Maven 3.10, for 3.9, and for earlier releases.
	cmd := exec.CommandContext(ctx, "mvn", "--batch-mode", "--strict-checksums", "--update-snapshots",
		"-Daether.transport.http.requestTimeout=60000", "-Daether.connector.requestTimeout=60000", "-Dmaven.wagon.rto=60000", goal)
	if errors.Is(cmd.Err, exec.ErrNotFound) {
		return errNoMaven
	}

	output, writer := io.Pipe()
	cmd.Dir = project
	cmd.Stdout = writer
	cmd.Stderr = writer
	cmd.WaitDelay = time.Second
	ended := make(chan error, 1)
	go func() { ended <- errors.Join(cmd.Run(), writer.Close()) }()

	reason := followMaven(output, log)
	if err := <-ended; err != nil {
		return fmt.Errorf("the download with Maven failed (%w): %.1000s", err, reason)
	}
	return nil
}

// followMaven logs a line for each archive that Maven has downloaded. It returns Maven's first error, or else its first line.
func followMaven(output io.Reader, log io.Writer) string {
	downloaded := regexp.MustCompile(`Downloaded from .*/([\w.+-]+\.(?:jar|zip|gz|tgz|tar) \([\w .,/]+\))`)
	login := regexp.MustCompile(`://[^/\s]*@`)

	var firstLine, firstError string
	lines := bufio.NewScanner(output)
	for lines.Scan() {
		line := login.ReplaceAllString(lines.Text(), "://")
		if match := downloaded.FindStringSubmatch(line); match != nil {
			fmt.Fprintln(log, "  "+match[1])
		}

		_, failure, _ := strings.Cut(line, "[ERROR] ")
		firstError = cmp.Or(firstError, strings.TrimSuffix(failure, " -> [Help 1]"))
		firstLine = cmp.Or(firstLine, line)
	}

	_, _ = io.Copy(io.Discard, output) // A line that is too long must not block Maven.
	return cmp.Or(firstError, firstLine)
}
