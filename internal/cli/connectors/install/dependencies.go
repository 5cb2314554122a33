// SPDX-License-Identifier: Apache-2.0

package install

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/service/connect/plugindir"
)

// The user's Maven resolves the dependencies of coordinates, since nothing else reads POMs as Maven does.

// dependenciesFolder has them in a plug-in's folder, at their paths in a repository.
const dependenciesFolder = "dependencies"

// resolvingProject copies what its dependencies need at run time into the folder jars. It takes the dependencies, the
// repositories, and the same again as repositories of Maven's own plug-ins.
const resolvingProject = `<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>gregor</groupId><artifactId>resolve</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>%s</dependencies>
  <repositories>%s</repositories>
  <pluginRepositories>%s</pluginRepositories>
  <build><plugins><plugin>
    <artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version>
    <configuration>
      <outputDirectory>jars</outputDirectory><includeScope>runtime</includeScope><useRepositoryLayout>true</useRepositoryLayout>
    </configuration>
  </plugin></plugins></build>
</project>
`

type mavenDependency struct {
	XMLName    xml.Name         `xml:"dependency"`
	Group      string           `xml:"groupId"`
	Name       string           `xml:"artifactId"`
	Version    string           `xml:"version"`
	Classifier string           `xml:"classifier,omitempty"`
	Type       string           `xml:"type"`
	Exclusions []mavenExclusion `xml:"exclusions>exclusion"`
}

type mavenExclusion struct {
	Group string `xml:"groupId"`
	Name  string `xml:"artifactId"`
}

type mavenRepository struct {
	XMLName xml.Name
	ID      string `xml:"id"`
	URL     string `xml:"url"`
}

// resolve returns the paths of the jars that the first source needs, relative to dependenciesDir.
func (in *Installer) resolve(ctx context.Context, sources []source) ([]string, error) {
	main := sources[0]
	if len(in.Repositories) > 0 && !in.hasFile(ctx, strings.TrimSuffix(main.path, ".jar")+".pom") {
		return nil, nil // Without a POM it has no dependencies.
	}

	fmt.Fprintf(in.Log, "Resolving the dependencies of %s with Maven\n", main.name)
	project := filepath.Dir(in.dependenciesDir())
	if err := writePOM(project, resolvingPOM(sources, in.Repositories)); err != nil {
		return nil, err
	}
	if err := runMaven(ctx, project, "dependency:copy-dependencies", in.Log); err != nil {
		return nil, fmt.Errorf("its dependencies are missing: %w", err)
	}

	var jars []string
	err := fs.WalkDir(os.DirFS(in.dependenciesDir()), ".", func(name string, entry fs.DirEntry, err error) error {
		// Maven stores a snapshot a second time, with the time of its build as the version.
		if item := itemAt(name); err == nil && !entry.IsDir() && isJar(name) && strings.HasPrefix(item.File, item.Name+"-"+item.Version) {
			jars = append(jars, name)
		}
		return err
	})
	return jars, err
}

func (in *Installer) dependenciesDir() string {
	return filepath.Join(in.Dir, stagingFolder, "resolve", "jars")
}

// hasFile is also true if that is unknown.
func (in *Installer) hasFile(ctx context.Context, file string) bool {
	return slices.ContainsFunc(in.Repositories, func(r Repository) bool {
		_, err := r.readStart(ctx, file)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// resolvingPOM has the coordinates of --add too, so that their versions win over those that the plug-in asks for.
func resolvingPOM(sources []source, repositories []Repository) []byte {
	var ofWorker []mavenExclusion
	for _, name := range []string{"kafka-clients", "connect-api", "connect-json", "connect-runtime", "connect-transforms"} {
		ofWorker = append(ofWorker, mavenExclusion{"org.apache.kafka", name})
	}

	var dependencies []mavenDependency
	for _, s := range sources {
		if item := itemAt(s.path); s.kind == fromCoordinates && item.Type == "jar" {
			dependencies = append(dependencies, mavenDependency{
				Group: item.Group, Name: item.Name, Version: item.Version,
				Classifier: item.Classifier, Type: item.Type, Exclusions: ofWorker,
			})
		}
	}

	text, _ := xml.Marshal(dependencies) // Strings cannot fail.
	return fmt.Appendf(nil, resolvingProject, text,
		repositoriesXML("repository", repositories), repositoriesXML("pluginRepository", repositories))
}

// repositoriesXML leaves out logins, because Maven writes URLs into its local repository. It finds a login in its own
// settings by the id, which is the host.
func repositoriesXML(element string, repositories []Repository) []byte {
	var listed []mavenRepository
	for i, r := range repositories {
		id, address := r.forMaven()
		if slices.ContainsFunc(listed, func(other mavenRepository) bool { return other.ID == id }) {
			id = fmt.Sprint(id, "-", i+1)
		}
		listed = append(listed, mavenRepository{xml.Name{Local: element}, id, address})
	}

	text, _ := xml.Marshal(listed) // Strings cannot fail.
	return text
}

// addDependencies leaves out the sources themselves, and other versions of the user's own jars.
func (in *Installer) addDependencies(ctx context.Context, jars []string, sources []source, to *folder) error {
	for _, jar := range jars {
		isGiven := func(s source) bool { return s.path == jar || (s.kind == fromFile && s.name == itemAt(jar).Name) }
		if slices.ContainsFunc(sources, isGiven) {
			continue
		}
		if err := to.copyFile(ctx, filepath.Join(in.dependenciesDir(), jar), path.Join(dependenciesFolder, jar)); err != nil {
			return err
		}
	}
	return nil
}

// checkUnresolved lets a jar be tried alone, since it may include its dependencies. That must not replace an
// installation that has them.
func (in *Installer) checkUnresolved(r *Result, unresolved error) error {
	if unresolved == nil {
		return nil
	}

	_, err := os.Stat(filepath.Join(in.Dir, plugindir.PluginsFolder, r.Plugin.Name, dependenciesFolder))
	if err == nil {
		return fmt.Errorf("%w. The installed %s has them, and stays. If the jar includes them, name %s:jar",
			unresolved, r.Plugin.Name, strings.Fields(r.Plugin.Source)[0])
	}
	r.Warnings = append(r.Warnings, fmt.Sprintf("%v. Unless the jar includes them, its connectors will fail", unresolved))
	return nil
}
