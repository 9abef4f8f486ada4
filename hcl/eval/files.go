package eval

// Files returns the content of the files that functions have read, by their names for people.
func (res *Result) Files() map[string][]byte {
	out := map[string][]byte{}
	for _, f := range res.run.files.Read() {
		if content := res.run.files.Content(f.Path); content != nil {
			out[res.run.shorten(f.Path)] = content
		}
	}
	return out
}
