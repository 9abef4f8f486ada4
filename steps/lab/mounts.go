package lab

import (
	"errors"
	"os"
	"slices"
	"strings"
)

// mountPoints lists where something is mounted, in the order it was.
func mountPoints() ([]string, error) {
	data, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return nil, err
	}
	return parseMountinfo(string(data)), nil
}

func parseMountinfo(text string) []string {
	var out []string
	for line := range strings.SplitSeq(text, "\n") {
		if f := strings.Fields(line); len(f) > 4 {
			out = append(out, unescapeOctal(f[4]))
		}
	}
	return out
}

// mountedOverlay tells whether the mount on a directory, the topmost one if
// there are several, is the overlay of these two directories.
func mountedOverlay(target, lower, upper string) (bool, error) {
	data, err := os.ReadFile("/proc/self/mountinfo")
	return isOverlay(string(data), target, lower, upper), err
}

func isOverlay(mountinfo, target, lower, upper string) bool {
	is := false
	for line := range strings.SplitSeq(mountinfo, "\n") {
		place, kind, _ := strings.Cut(line, " - ")
		f, k := strings.Fields(place), strings.Fields(kind) // kind: type, source, options
		if len(f) > 4 && len(k) > 2 && unescapeOctal(f[4]) == target {
			options := strings.Split(k[2], ",")
			is = k[0] == "overlay" && slices.Contains(options, "lowerdir="+lower) && slices.Contains(options, "upperdir="+upper)
		}
	}
	return is
}

// unescapeOctal undoes the \040 notation of mountinfo.
func unescapeOctal(s string) string {
	return strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace(s)
}

func isMounted(path string) (bool, error) {
	points, err := mountPoints()
	return slices.Contains(points, path), err
}

// mountsBelow lists the mounts on or below a directory, innermost first.
func mountsBelow(dir string) ([]string, error) {
	points, err := mountPoints()
	if err != nil {
		return nil, err
	}
	points = slices.DeleteFunc(points, func(p string) bool { return p != dir && !strings.HasPrefix(p, dir+"/") })
	slices.Reverse(points)
	return points, nil
}

// unmountBelow removes every mount on or below a directory.
func unmountBelow(dir string) error {
	points, err := mountsBelow(dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, p := range points {
		errs = append(errs, unmount(p))
	}
	return errors.Join(errs...)
}
