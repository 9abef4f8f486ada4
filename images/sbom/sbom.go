// Package sbom writes bills of materials: lists of the software in an image, in the forms
// that scanners for vulnerabilities and licences read. It is pure; what an image holds,
// package minimal says. Start reading at Write.
package sbom

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/package-url/packageurl-go"

	"github.com/clusterform/clusterform/images/minimal"
)

// Formats are the forms of a bill.
var Formats = []string{"spdx", "cyclonedx"}

// MediaTypes are those of bills that are attached to images, by format.
var MediaTypes = map[string]string{"spdx": "application/spdx+json", "cyclonedx": "application/vnd.cyclonedx+json"}

// Image is what a bill is about.
type Image struct {
	Name    string
	Digest  string // sha256:…
	Created time.Time
	Tool    string // version of this program
}

// Write makes a bill in one of the Formats. The same image gives the same bytes.
func Write(format string, img Image, packages []minimal.Package) ([]byte, error) {
	var doc any
	switch format {
	case "spdx":
		doc = spdx(img, packages)
	case "cyclonedx":
		doc = cyclonedx(img, packages)
	default:
		return nil, fmt.Errorf("the format of a software bill of materials must be one of %v, not %q", Formats, format)
	}
	b, err := json.MarshalIndent(doc, "", "  ")
	return append(b, '\n'), err
}

type object = map[string]any

// url names a package everywhere (github.com/package-url/purl-spec).
func url(p minimal.Package) string {
	var arch packageurl.Qualifiers
	if p.Arch != "" {
		arch = packageurl.Qualifiers{{Key: "arch", Value: p.Arch}}
	}
	space, name := p.Distro, p.Name
	if i := strings.LastIndex(name, "/"); i >= 0 {
		space, name = name[:i], name[i+1:]
	}
	return packageurl.NewPackageURL(p.Type, space, name, p.Version, arch, "").ToString()
}

// spdx is SPDX 2.3 (spdx.github.io/spdx-spec/v2.3).
func spdx(img Image, packages []minimal.Package) object {
	const none = "NOASSERTION"
	list := []object{{"SPDXID": "SPDXRef-Image", "name": img.Name, "versionInfo": img.Digest, "downloadLocation": none, "filesAnalyzed": false, "primaryPackagePurpose": "CONTAINER"}}
	relations := []object{{"spdxElementId": "SPDXRef-DOCUMENT", "relationshipType": "DESCRIBES", "relatedSpdxElement": "SPDXRef-Image"}}
	for i, p := range packages {
		id := fmt.Sprintf("SPDXRef-Package-%d", i+1)
		list = append(list, object{"SPDXID": id, "name": p.Name, "versionInfo": p.Version, "downloadLocation": none, "filesAnalyzed": false,
			"licenseConcluded": none, "licenseDeclared": none, "copyrightText": none,
			"externalRefs": []object{{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl", "referenceLocator": url(p)}}})
		relations = append(relations, object{"spdxElementId": "SPDXRef-Image", "relationshipType": "CONTAINS", "relatedSpdxElement": id})
	}
	return object{"spdxVersion": "SPDX-2.3", "dataLicense": "CC0-1.0", "SPDXID": "SPDXRef-DOCUMENT", "name": img.Name,
		"documentNamespace": "urn:uuid:" + id(img), "packages": list, "relationships": relations,
		"creationInfo": object{"created": img.Created.UTC().Format(time.RFC3339), "creators": []string{"Tool: clusterform-" + img.Tool}}}
}

// cyclonedx is CycloneDX 1.5 (cyclonedx.org/docs/1.5/json).
func cyclonedx(img Image, packages []minimal.Package) object {
	list := []object{}
	for _, p := range packages {
		list = append(list, object{"type": "library", "bom-ref": url(p), "name": p.Name, "version": p.Version, "purl": url(p)})
	}
	return object{"bomFormat": "CycloneDX", "specVersion": "1.5", "serialNumber": "urn:uuid:" + id(img), "version": 1, "components": list,
		"metadata": object{"timestamp": img.Created.UTC().Format(time.RFC3339),
			"tools":     object{"components": []object{{"type": "application", "name": "clusterform", "version": img.Tool}}},
			"component": object{"type": "container", "bom-ref": "image", "name": img.Name, "version": img.Digest}}}
}

// id is the same for the same image.
func id(img Image) string { return uuid.NewSHA1(uuid.NameSpaceURL, []byte(img.Digest)).String() }
