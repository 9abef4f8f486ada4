package buildkit

import (
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
)

func TestInheritedLayers(t *testing.T) {
	for history, want := range map[string]int{
		"ADD a,/bin/sh -c #(nop)  CMD sh,RUN b,CMD node,COPY c,CMD app": 2,
		"ADD a,/bin/sh -c #(nop)  CMD sh,COPY c":                        1,
		"COPY c,CMD app":                                                0,
	} {
		var config v1.ConfigFile
		for step := range strings.SplitSeq(history, ",") {
			entry := v1.History{CreatedBy: step, EmptyLayer: strings.Contains(step, "CMD")}
			config.History = append(config.History, entry)
		}
		img, err := mutate.ConfigFile(empty.Image, &config)
		if err != nil {
			t.Fatal(err)
		}
		if got := inheritedLayers(img); got != want {
			t.Errorf("%s: %d layers are inherited, want %d", history, got, want)
		}
	}
}
