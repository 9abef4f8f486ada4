package images

import (
	"time"

	"github.com/clusterform/clusterform/plan/diag"
)

// SBOMVariable names the file with the SBOM for a Scanner.
const SBOMVariable = "SBOM"

// Scanner is a program of this machine that must accept the SBOM of an image before that is delivered.
// It isn't part of the image's input, since its verdict changes with its database.
type Scanner struct {
	At      diag.Range
	Command []string
	Dir     string
	Format  string // of the SBOM
	Timeout time.Duration
}

// Scan runs the scanners of an image. Digest and From are those of the deliveries that follow.
type Scan struct {
	Product *Product
	Digest  string
	From    Output
}

func (o Scan) Describe() string { return "scan " + o.Product.Recipe.Addr }
