// Package sbom writes bills of materials: lists of the software in an image, in the forms
// that scanners for vulnerabilities and licences read. It is pure; what an image holds,
// package minimal says. Start reading at Write.
package sbom

import (
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/package-url/packageurl-go"

	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan/codec"
)

// Formats are the forms of a bill.
var Formats = []string{"spdx", "cyclonedx"}

// MediaTypes are those of bills that are attached to images, by format.
var MediaTypes = map[string]string{"spdx": "application/spdx+json", "cyclonedx": "application/vnd.cyclonedx+json"}

// Extensions end the names of bills, by format. Some scanners tell the format by them.
var Extensions = map[string]string{"spdx": ".spdx.json", "cyclonedx": ".cdx.json"}

// Predicates are the kinds of signed bills, by format. cosign calls them spdxjson and cyclonedx.
var Predicates = map[string]string{"spdx": "https://spdx.dev/Document", "cyclonedx": "https://cyclonedx.org/bom"}

// Image is what a bill is about.
type Image struct {
	Name    string
	Digest  string // sha256:…
	Created time.Time
	Tool    string // version of this program
}

// Write makes a bill in one of the Formats. The same image gives the same bytes.
func Write(format string, img Image, s minimal.Software) ([]byte, error) {
	var doc any
	switch format {
	case "spdx":
		doc = spdx(img, s)
	case "cyclonedx":
		doc = cyclonedx(img, s)
	default:
		return nil, fmt.Errorf("the format of a software bill of materials must be one of %v, not %q", Formats, format)
	}
	return []byte(codec.JSON(doc, jsontext.WithIndent("  ")) + "\n"), nil
}

type object = map[string]any

// url names a package everywhere (github.com/package-url/purl-spec). Scanners match the advisories of a
// distribution by the qualifiers distro and upstream.
func url(p minimal.Package, s minimal.Software) string {
	qualifiers := map[string]string{"arch": p.Arch, "upstream": p.Source}
	if p.Distro != "" && s.Release != "" {
		qualifiers["distro"] = s.Distro + "-" + s.Release
	}
	maps.DeleteFunc(qualifiers, func(_, value string) bool { return value == "" })
	space, name := p.Distro, p.Name
	if i := strings.LastIndex(name, "/"); i >= 0 {
		space, name = name[:i], name[i+1:]
	}
	if p.Type == "pypi" {
		name = strings.ToLower(strings.NewReplacer("_", "-", ".", "-").Replace(name)) // as PyPI does (PEP 503)
	}
	return packageurl.NewPackageURL(p.Type, space, name, p.Version, packageurl.QualifiersFromMap(qualifiers), "").ToString()
}

// names returns the name of a package, and its group if that isn't part of the name.
func names(p minimal.Package) (name, group string) {
	if group, name, ok := strings.Cut(p.Name, "/"); ok && (p.Type == "maven" || p.Type == "generic") {
		return name, group
	}
	return p.Name, ""
}

// spdx is SPDX 2.3 (spdx.github.io/spdx-spec/v2.3).
func spdx(img Image, s minimal.Software) object {
	const none = "NOASSERTION"
	list := []object{{"SPDXID": "SPDXRef-Image", "name": img.Name, "versionInfo": img.Digest, "downloadLocation": none, "filesAnalyzed": false, "primaryPackagePurpose": "CONTAINER"}}
	relations := []object{{"spdxElementId": "SPDXRef-DOCUMENT", "relationshipType": "DESCRIBES", "relatedSpdxElement": "SPDXRef-Image"}}
	if s.Distro != "" {
		const id = "SPDXRef-OperatingSystem"
		list = append(list, object{"SPDXID": id, "name": s.Distro, "versionInfo": s.Release, "downloadLocation": none,
			"filesAnalyzed": false, "primaryPackagePurpose": "OPERATING-SYSTEM"})
		relations = append(relations, object{"spdxElementId": "SPDXRef-Image", "relationshipType": "CONTAINS",
			"relatedSpdxElement": id})
	}
	for i, p := range s.Packages {
		name, _ := names(p)
		id := fmt.Sprintf("SPDXRef-Package-%d", i+1)
		list = append(list, object{"SPDXID": id, "name": name, "versionInfo": p.Version, "downloadLocation": none, "filesAnalyzed": false,
			"licenseConcluded": none, "licenseDeclared": none, "copyrightText": none,
			"externalRefs": []object{{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl", "referenceLocator": url(p, s)}}})
		relations = append(relations, object{"spdxElementId": "SPDXRef-Image", "relationshipType": "CONTAINS", "relatedSpdxElement": id})
	}
	return object{"spdxVersion": "SPDX-2.3", "dataLicense": "CC0-1.0", "SPDXID": "SPDXRef-DOCUMENT", "name": img.Name,
		"documentNamespace": "urn:uuid:" + id(img), "packages": list, "relationships": relations,
		"creationInfo": object{"created": img.Created.UTC().Format(time.RFC3339), "creators": []string{"Tool: clusterform-" + img.Tool}}}
}

// cyclonedx is CycloneDX 1.5 (cyclonedx.org/docs/1.5/json).
func cyclonedx(img Image, s minimal.Software) object {
	list := []object{}
	for _, p := range s.Packages {
		name, group := names(p)
		c := object{"type": "library", "bom-ref": url(p, s), "name": name, "version": p.Version, "purl": url(p, s)}
		if p.Type == "maven" {
			c["group"] = group
		}
		list = append(list, c)
	}
	if s.Distro != "" {
		list = append(list, object{"type": "operating-system", "bom-ref": "os", "name": s.Distro, "version": s.Release})
	}
	return object{"bomFormat": "CycloneDX", "specVersion": "1.5", "serialNumber": "urn:uuid:" + id(img), "version": 1, "components": list,
		"metadata": object{"timestamp": img.Created.UTC().Format(time.RFC3339),
			"tools":     object{"components": []object{{"type": "application", "name": "clusterform", "version": img.Tool}}},
			"component": object{"type": "container", "bom-ref": "image", "name": img.Name, "version": img.Digest}}}
}

// id is the same for the same image.
func id(img Image) string { return uuid.NewSHA1(uuid.NameSpaceURL, []byte(img.Digest)).String() }
