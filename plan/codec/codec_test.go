package codec

import (
	"bytes"
	"io"
	"os/exec"
	"strings"
	"testing"
)

func TestEachWayToSaveATextReadsTheSame(t *testing.T) {
	for name, saved := range map[string]string{
		"plain":     "é\nb\n",
		"BOM, CRLF": "\xef\xbb\xbfé\r\nb\r\n",
		"CR":        "é\rb\r",
		"UTF-16LE":  "\xff\xfe\xe9\x00\r\x00\n\x00b\x00\n\x00",
		"UTF-16BE":  "\xfe\xff\x00\xe9\x00\n\x00b\x00\n",
	} {
		if got := Text(saved); got != "é\nb\n" {
			t.Errorf("%s: %q", name, got)
		}
	}
	if got := Text("caf\xe9"); got != "caf\xe9" {
		t.Errorf("its reader can't name the bad byte: %q", got)
	}
}

func TestRewrittenFileKeepsItsLineEnds(t *testing.T) {
	if got := EndingAs([]byte("a\r\n"), []byte("b\nc\n")); string(got) != "b\r\nc\r\n" {
		t.Errorf("%q", got)
	}
}

func TestDecompressReadsWhatGzipWrites(t *testing.T) {
	gzip := exec.Command("gzip")
	gzip.Stdin = strings.NewReader("text")
	packed, err := gzip.Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, data := range [][]byte{packed, []byte("text")} {
		r, err := Decompress(bytes.NewReader(data))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(r); string(got) != "text" || err != nil {
			t.Errorf("%q, %v", got, err)
		}
	}
}
