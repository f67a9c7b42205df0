package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const overlayFile = "overlay.json"

// outputWords runs a command, and returns the words that it prints.
func outputWords(name string, args ...string) ([]string, error) {
	cmd := exec.Command(name, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("run %s: %w", cmd, err)
	}
	return strings.Fields(string(out)), nil
}

func openExportData(pkg string) (io.ReadCloser, error) {
	path, err := outputWords("go", "list", "-export", "-f", "{{.Export}}", pkg)
	if err != nil {
		return nil, err
	}
	return os.Open(strings.Join(path, " "))
}

// flatName turns a path into a file name.
func flatName(path string) string {
	return strings.ReplaceAll(path, "/", "-")
}

// plant writes defective copies of the packages to workDir, and an overlay that makes go build use them.
func plant(packages []string, workDir string) ([]defect, error) {
	p := newPlanter()
	imports := importer.ForCompiler(p.files, "gc", openExportData)
	copies := map[string]string{}
	for _, pkg := range packages {
		files, err := p.load(pkg, imports)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			path := p.files.File(file.Pos()).Name()
			source, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			copies[path] = filepath.Join(workDir, flatName(path)+".txt")
			if err := os.WriteFile(copies[path], []byte(p.rewrite(file, source)), 0o644); err != nil {
				return nil, err
			}
		}
	}
	return p.defects, writeJSON(filepath.Join(workDir, overlayFile), struct{ Replace map[string]string }{copies})
}

// load parses a package, and finds the types of its expressions.
func (p *planter) load(pkg string, imports types.Importer) ([]*ast.File, error) {
	names, err := outputWords("go", "list", "-f", `{{join .GoFiles " "}}`, pkg)
	if err != nil {
		return nil, err
	}

	var files []*ast.File
	for _, name := range names {
		file, err := parser.ParseFile(p.files, filepath.Join(pkg, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	checker := types.Config{Importer: imports}
	_, err = checker.Check(pkg, p.files, files, p.info)
	return files, err
}

// buildTests compiles the tests of the packages with the planted defects, and surveys them.
func buildTests(patterns []string, workDir string) ([]test, error) {
	list := []string{"list", "-f", "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}"}
	packages, err := outputWords("go", append(list, patterns...)...)
	if err != nil {
		return nil, err
	}

	var all []test
	for _, pkg := range packages {
		dir := strings.TrimPrefix(pkg, "clusterctl/")
		fmt.Fprintln(os.Stderr, "surveying the tests of", dir)
		program := filepath.Join(workDir, dir, filepath.Base(dir)+".test")
		overlay := filepath.Join(workDir, overlayFile)
		if _, err := outputWords("go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", overlay, "-o", program, pkg); err != nil {
			return nil, err
		}
		tests, err := cachedSurvey(program, dir)
		if err != nil {
			return nil, err
		}
		all = append(all, tests...)
	}
	return all, nil
}

func writeJSON(path string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}
