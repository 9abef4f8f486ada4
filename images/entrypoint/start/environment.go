//go:build linux

package start

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// This file has the variables that operators set for any image, and that not every image follows by itself.

// warnOfZone says so if the image lacks the zone in TZ: the C library then uses UTC silently.
func warnOfZone(app string) {
	zone := strings.TrimPrefix(os.Getenv("TZ"), ":")
	file := zone
	if !filepath.IsAbs(zone) {
		file = filepath.Join(cmp.Or(os.Getenv("TZDIR"), "/usr/share/zoneinfo"), zone)
	}
	hasOwnZones := slices.Contains([]string{"java", "node"}, filepath.Base(app)) || os.Getenv("ZONEINFO") != ""
	isRule := !strings.Contains(zone, "/") || strings.Contains(zone, ",") // as in CET-1CEST,M3.5.0,M10.5.0/3
	if !isRule && zone != "Etc/UTC" && !hasOwnZones && !exists(file) {
		say("TZ is " + zone + ", but the image lacks that zone, so most programs use UTC. Correct the name, or add " +
			"\"timezones\" to with in its take step")
	}
}

// shareAuthorities gives the authorities in SSL_CERT_FILE to Node and Java, which don't read that variable. They keep
// their own.
func shareAuthorities(app []string) {
	const options, property, ofNode = "JAVA_TOOL_OPTIONS", "-Djavax.net.ssl.trustStore=", "NODE_EXTRA_CA_CERTS"
	file := os.Getenv("SSL_CERT_FILE")
	if file == "" {
		return
	}
	added, err := read(file)
	if err != 0 {
		say("cannot read " + file + ", which SSL_CERT_FILE names: " + err.Error())
		return
	}
	if other := os.Getenv(ofNode); other == "" {
		_ = os.Setenv(ofNode, file) // these names and values are valid
	} else if other != file {
		both, _ := read(other)
		_ = os.Setenv(ofNode, cmp.Or(share("authorities", slices.Concat(both, []byte("\n"), added)), other))
	}
	own, _ := read(javaHome(app[0]) + "/lib/security/cacerts")
	chosen := strings.Join(app, " ") + os.Getenv(options) + os.Getenv("JDK_JAVA_OPTIONS")
	if own == nil || strings.Contains(chosen, property) {
		return
	}
	if content := rules.JavaStore(own, added); content != nil {
		if store := share("cacerts", content); store != "" {
			_ = os.Setenv(options, strings.TrimSpace(property+store+" "+os.Getenv(options)))
		}
	}
}

// share writes authorities where a container with a read-only root can, and returns that path, or "".
func share(name string, content []byte) string {
	file := "/dev/shm/clusterform-" + name + "-" + strconv.Itoa(os.Geteuid())
	if at, err := write(file, content, 0o644, owner{-1, -1}); err != 0 {
		say("the app may not get the authorities in SSL_CERT_FILE: " + at + ": " + err.Error())
		return ""
	}
	return file
}

// javaHome returns the directory of the Java that an app runs, or may run.
func javaHome(app string) string {
	for _, dir := range append([]string{""}, filepath.SplitList(os.Getenv("PATH"))...) {
		if file, err := filepath.EvalSymlinks(filepath.Join(dir, app)); err == nil && filepath.Base(file) == "java" {
			return filepath.Dir(filepath.Dir(file))
		}
	}
	if app != "java" {
		return cmp.Or(os.Getenv("JAVA_HOME"), javaHome("java"))
	}
	return ""
}
