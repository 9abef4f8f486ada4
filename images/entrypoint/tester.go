package entrypoint

import "fmt"

//go:generate go run ./generate -to binaries/tester ./tester linux/amd64 linux/arm64

// TesterPlatforms are those that Tester knows.
func TesterPlatforms() []string { return []string{"linux/amd64", "linux/arm64"} }

// Tester returns the program that runs a test inside an image, for one of TesterPlatforms. Its
// source is in the directory tester. It never becomes part of an image.
func Tester(platform string) ([]byte, error) {
	arch, _ := architecture(platform)
	program, err := unpack("binaries/tester/linux-" + arch + ".gz")
	if err != nil {
		return nil, fmt.Errorf("%w. Build clusterform after: go generate -run tester ./images/entrypoint", err)
	}
	return program, nil
}
