package diag

import "errors"

// Refiner is implemented by errors that know more than their text: their kind, such as a builder
// that doesn't answer, or a more precise position than the block, such as the step of an image.
type Refiner interface{ Refine(*Diagnostic) }

// Refine adds to the diagnostic of an error what the error knows about itself.
func Refine(d *Diagnostic, err error) {
	var r Refiner
	if errors.As(err, &r) {
		r.Refine(d)
	}
}

// KindOf returns the kind of an error.
func KindOf(err error) Kind {
	var d Diagnostic
	Refine(&d, err)
	return d.Kind
}
