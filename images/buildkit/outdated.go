package buildkit

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/moby/buildkit/identity"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/output"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/images/outdated"
	"github.com/clusterform/clusterform/plan/limits"
)

// Outdated compares the packages of an image with their archives. The image is named as for Bill; a block
// that wasn't built here stands for its first tag. archive is an image with apt, "" for those of the image itself.
func (b *Builders) Outdated(ctx context.Context, builder string, p *images.Product,
	where, platform, archive string) (*outdated.Report, error) {
	l, err := b.lane(builder)
	if err != nil {
		return nil, err
	}
	archives := []outdated.Archive{outdated.At(where)}
	if _, err := os.Stat(where); err == nil && p == nil {
		archives = nil
	}
	if p != nil {
		archives = outdated.Archives(p.Recipe)
		if _, built := b.store.Last(p.Recipe.Addr); !built && len(p.Tags) > 0 {
			p, where = nil, p.Tags[0]
		}
	}
	if archive != "" {
		archives = []outdated.Archive{outdated.At(archive)}
	}
	var report outdated.Report
	err = l.withImage(ctx, p, where, platform, func(name string, img output.Platform) (err error) {
		moved, err := l.movedBases(ctx, img)
		if err != nil {
			return err
		}
		report, err = l.compare(ctx, name, img, archives, moved != nil)
		report.MovedBases = moved
		return err
	})
	return &report, err
}

// movedBases tells of new versions of runtimes that no archive has, such as those of official images.
func (l *lane) movedBases(ctx context.Context, img output.Platform) (moved []string, err error) {
	built, err := store.FactOf(img.Image)
	if err != nil {
		return nil, err
	}
	for _, ref := range slices.Sorted(maps.Keys(built.Parts.Bases)) {
		r := &images.Recipe{Stages: []*images.Stage{{From: images.Origin{Kind: images.FromRegistry, Name: ref}}}}
		facts, err := l.status(ctx, []*images.Product{{Recipe: r}}, nil)
		if err != nil {
			return nil, err
		}
		if why := facts[0].Unresolved[ref]; why != "" {
			return nil, fmt.Errorf("its base %s can't be checked: %s", ref, why)
		}
		moved = append(moved, facts[0].Input.MovedBases(built.Parts)...)
	}
	return moved, nil
}

const nameArchive = "Name an image that has apt with the same archive, as in -archive=debian:12"

// compare fails for packages that it can't compare, unless the image is known to be outdated anyway.
func (l *lane) compare(ctx context.Context, name string, img output.Platform, archives []outdated.Archive,
	isOutdated bool) (outdated.Report, error) {
	var none outdated.Report
	software, err := minimal.Packages(ctx, img.Image, l.b.store)
	if err != nil {
		return none, err
	}
	config, err := img.ConfigFile()
	if err != nil {
		return none, err
	}
	packages := outdated.Comparable(software)
	isAPK := func(p minimal.Package) bool { return p.Type == "apk" }
	switch hasOthers := slices.ContainsFunc(software.Packages, isAPK) || software.Unread["RPM"] != ""; {
	case hasOthers && !isOutdated:
		return none, fmt.Errorf("%s has packages of apk or RPM, and only those of apt can be compared with their "+
			"archive. Give the image to a scanner instead", name)
	case len(packages) == 0:
		archives = nil
	case archives == nil:
		return none, fmt.Errorf("%s doesn't say where its packages came from. %s", name, nameArchive)
	}
	platform := path.Join(config.OS, config.Architecture, config.Variant)
	var answers []string
	for _, a := range archives {
		answer, err := l.ask(ctx, a.Question(packages, platform, identity.NewID()))
		if err != nil {
			return none, fmt.Errorf("the archive of %s can't be asked: %w", a.Origin, err)
		}
		answers = append(answers, answer)
	}
	return outdated.Compare(name, software, answers), nil
}

// ask builds the image of a question, and returns its answer.
func (l *lane) ask(ctx context.Context, question *images.Recipe) (string, error) {
	m := images.Make{Product: &images.Product{Recipe: question, Ignore: []string{images.Untested}},
		Keep: question.Addr + " (question)"}
	facts, err := l.status(ctx, []*images.Product{m.Product}, nil)
	if err != nil {
		return "", err
	}
	if facts[0].Problem != "" {
		return "", errors.New(facts[0].Problem)
	}
	m.Input = facts[0].Input
	var failed *solve.Failure
	l.build(ctx, map[int]images.Make{0: m}, func(int, string) {}, func(_ int, f *solve.Failure) { failed = f })
	if failed != nil && failed.Output != "" {
		remedy := ""
		if strings.Contains(failed.Output, "not found") || strings.Contains(failed.Output, "no such file") {
			remedy = "\n\n" + nameArchive
		}
		return "", fmt.Errorf("%v:\n    %s%s", failed.Err, strings.ReplaceAll(failed.Output, "\n", "\n    "), remedy)
	}
	if failed != nil {
		return "", failed.Err
	}
	defer func() { _ = l.b.store.Forget(m.Name()) }()
	item, err := l.b.store.Item(l.result(m.Name()))
	if err != nil {
		return "", err
	}
	img, err := output.Single(item)
	if err != nil {
		return "", err
	}
	files := mutate.Extract(img)
	defer files.Close()
	for archive := tar.NewReader(files); ; {
		header, err := archive.Next()
		if err != nil {
			return "", fmt.Errorf("its answer is unreadable: %w", err)
		}
		if path.Join("/", header.Name) == outdated.AnswerFile {
			text, err := limits.ReadAll(archive)
			return string(text), err
		}
	}
}
