// SPDX-License-Identifier: Apache-2.0

// Build bundles the console's page into internal/service/console/web/dist. Run it with `make console`.
// It is a module of its own, so that the product's tests do not compile esbuild.
package main

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

func main() {
	if err := write(".."); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func write(web string) error {
	files, err := build(web)
	if err != nil {
		return err
	}
	dist := filepath.Join(web, "dist")
	err = errors.Join(os.RemoveAll(dist), os.Mkdir(dist, 0o755))
	for name, content := range files {
		if strings.HasSuffix(name, ".gz") {
			content = compress(content)
		}
		err = errors.Join(err, os.WriteFile(filepath.Join(dist, name), content, 0o644))
	}
	return err
}

// compress writes to memory, which cannot fail.
func compress(content []byte) []byte {
	var b bytes.Buffer
	z, _ := gzip.NewWriterLevel(&b, gzip.BestCompression)
	_, _ = z.Write(content)
	_ = z.Close()
	return b.Bytes()
}

// build returns the files of dist by name, all still uncompressed.
func build(web string) (map[string][]byte, error) {
	files, err := bundle(web)
	if err != nil {
		return nil, err
	}
	read := func(name string) string {
		content, failed := os.ReadFile(filepath.Join(web, name))
		err = errors.Join(err, failed)
		return strings.ReplaceAll(string(content), "\r\n", "\n")
	}
	id := fmt.Sprintf("%.6x", sha256.Sum256(files["app.js"]))
	files["build.txt"] = []byte(id)
	files["index.html"] = []byte(strings.ReplaceAll(read("src/index.html"), "BUILD", id))
	files["icon.svg"] = []byte(read("src/icon.svg"))
	for _, library := range []string{"preact", "uplot", "inter"} {
		files["licenses.txt"] = fmt.Appendf(files["licenses.txt"], "== %s ==\n\n%s\n\n", library, read("third_party/"+library+"/LICENSE"))
	}
	for _, name := range []string{"app.js", "app.css", "uplot.js"} {
		files[name+".gz"] = files[name]
		delete(files, name)
	}
	return files, err
}

// bundle compiles the frame with all files of src/screens, which register themselves.
func bundle(web string) (map[string][]byte, error) {
	root, err := filepath.Abs(web)
	if err != nil {
		return nil, err
	}
	screens, err := fs.Glob(os.DirFS(root), "src/screens/*.tsx")
	if err != nil {
		return nil, err
	}
	entry := `import { start } from "./src/frame/frame";`
	for _, s := range screens {
		entry += fmt.Sprintf("import %q;", "./"+s)
	}
	result := api.Build(api.BuildOptions{
		Stdin: &api.StdinOptions{Contents: entry + "start();", ResolveDir: root}, AbsWorkingDir: root,
		// The chart library is a file of its own, which the first large chart loads.
		Outdir: "dist", EntryPointsAdvanced: []api.EntryPoint{{InputPath: "third_party/uplot/uPlot.esm.js", OutputPath: "uplot"}},
		External: []string{"./uplot.js"},
		Bundle:   true, Format: api.FormatESModule, Target: api.ES2022, JSX: api.JSXAutomatic, JSXImportSource: "preact",
		Alias: map[string]string{
			"preact": "./third_party/preact/preact.mjs", "preact/hooks": "./third_party/preact/hooks.mjs",
			"preact/jsx-runtime": "./third_party/preact/jsxRuntime.mjs", "uplot": "./uplot.js",
		},
		Loader: map[string]api.Loader{".woff2": api.LoaderFile}, AssetNames: "[name]",
		MinifyWhitespace: true, MinifySyntax: true, MinifyIdentifiers: true,
	})
	if messages := slices.Concat(result.Errors, result.Warnings); len(messages) > 0 {
		return nil, errors.New(strings.Join(api.FormatMessages(messages, api.FormatMessagesOptions{}), ""))
	}
	files := map[string][]byte{}
	for _, f := range result.OutputFiles {
		files[strings.Replace(filepath.Base(f.Path), "stdin.", "app.", 1)] = f.Contents
	}
	return files, nil
}
