package plan

// Audit compares the settings of an object that clusterform didn't make with its declaration. Deltas
// can't do that: they also have differences of spelling, which a baseline may hide.
type Audit struct {
	Settings []FoundSetting
	// Replaced says that the change replaces these settings by the declared ones.
	Replaced bool
	// Secret says that a value looks like a secret, so the old text of the file must not be stored.
	Secret bool
	// Remedy is a sentence that says how to keep a setting.
	Remedy string
	// Effects are further ones of the change that follow from the found settings.
	Effects []Effect
}

// FoundSetting is one argument, variable, line or field. None of its texts has a secret.
type FoundSetting struct {
	// Name identifies it whatever its value is, such as -Xmx. Ledgers store it.
	Name string
	// Text is the setting as its users know it, such as -Xmx2g.
	Text string
	// Place is where it was read: a path, or "the running process".
	Place    string
	Coverage Coverage
}

// Coverage is what the configuration says of a setting that was found.
type Coverage int

const (
	Undeclared Coverage = iota // nothing, or only a default with another value
	Overridden                 // another value
	Covered                    // the same
)
