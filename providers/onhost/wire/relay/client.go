package relay

// Client is the content of a file that admits the hosts of one proxy: by Authorization if that is set,
// and otherwise by their addresses or names.
type Client struct {
	Authorization string   `json:"authorization,omitempty"`
	Addresses     []string `json:"addresses,omitempty"`
}
