// SPDX-License-Identifier: Apache-2.0

// Command gendocs writes the reference pages of Connect's settings into a directory.
package main

import (
	"log"
	"os"
	"path/filepath"

	"gregor/connect/builtin"
	"gregor/internal/service/connect/server"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: gendocs DIR")
	}
	for name, page := range server.ReferencePages(builtin.Plugins()) {
		if err := os.WriteFile(filepath.Join(os.Args[1], name), []byte(page), 0o644); err != nil {
			log.Fatal(err)
		}
	}
}
