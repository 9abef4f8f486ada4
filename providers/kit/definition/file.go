package definition

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
)

var (
	yamlStart = lazy.Compile(`(?m)\A(\s*#.*\n)*\s*(---|(- )?\w+:(\s|$))`)
	fileName  = lazy.Compile(`^\S+\.json$`)
)

// Parse reads the text of the attribute json. Its error completes a sentence that starts with "json".
// It never quotes the text, which may hold passwords.
func Parse(text string) (v any, err error) {
	text = codec.Text(text)
	switch err = json.Unmarshal([]byte(text), &v); {
	case err == nil:
		return v, nil
	case strings.TrimSpace(text) == "":
		return nil, errors.New("is empty")
	case fileName.MatchString(text):
		return nil, fmt.Errorf("needs the content of a file, not its name. Write file(%q)", text)
	case yamlStart.MatchString(text):
		return nil, errors.New("looks like YAML. Write jsonencode(yamldecode(file(\"…\")))")
	}
	return nil, errors.New(cmp.Or(diag.JSONMistake(text), "has a number that is too large"))
}
