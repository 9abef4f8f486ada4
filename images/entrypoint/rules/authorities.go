package rules

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strconv"
)

// JavaStore returns a key store with the authorities of Java's own store and of a PEM bundle. It lacks the checksum at
// its end, which Java only reads with a password. The result is nil if the bundle adds nothing, or if the store is
// encrypted. Source: the format JKS, in OpenJDK's JavaKeyStore.java.
func JavaStore(own, bundle []byte) []byte {
	all := Certificates(own)
	known := len(all)
	for _, block := range bytes.Split(bundle, []byte("-----BEGIN CERTIFICATE-----"))[1:] {
		text, _, _ := bytes.Cut(block, []byte("-----"))
		der, err := base64.StdEncoding.AppendDecode(nil, bytes.Join(bytes.Fields(text), nil))
		if err == nil && !slices.ContainsFunc(all, func(other []byte) bool { return bytes.Equal(der, other) }) {
			all = append(all, der)
		}
	}
	if known == 0 || len(all) == known {
		return nil
	}
	const magic, version, trusted = 0xfeedfeed, 2, 2
	var out []byte
	numbers := func(list ...uint32) {
		for _, n := range list {
			out = append(out, byte(n>>24), byte(n>>16), byte(n>>8), byte(n))
		}
	}
	text := func(s string) { out = append(append(out, 0, byte(len(s))), s...) }
	numbers(magic, version, uint32(len(all)))
	for i, der := range all {
		numbers(trusted)
		text("authority-" + strconv.Itoa(i))
		numbers(0, 0) // its date
		text("X.509")
		numbers(uint32(len(der)))
		out = append(out, der...)
	}
	return out
}

// Certificates returns those in a key store. JKS, and PKCS #12 without a password, have them in plain DER: a sequence
// that begins with another sequence, which begins with a version or a serial number. Source: RFC 5280, 4.1.
func Certificates(store []byte) (all [][]byte) {
	const sequence, version = "\x30\x82", "\xa0\x03\x02\x01\x02"
	for ; len(store) > 13; store = store[1:] {
		if string(store[:2]) != sequence || string(store[4:6]) != sequence {
			continue
		}
		size, signed := 4+int(store[2])<<8+int(store[3]), 8+int(store[6])<<8+int(store[7])
		begins := string(store[8:13]) == version || store[8] == 0x02
		if begins && signed < size && size <= len(store) && store[signed] == sequence[0] {
			all, store = append(all, store[:size]), store[size-1:]
		}
	}
	return all
}
