package view

import (
	"bytes"
	"fmt"

	"golang.org/x/net/html"
)

// The page is a tree of elements. html.Render escapes their text and attributes, and only shown
// text can become a part of them. html/template would do the same, but a program that uses it keeps
// every method of every package, because templates call methods by name.

// part is something in an element: text, an attribute, or another element.
type part interface{ addTo(*html.Node) }

type parts []part

func (ps parts) addTo(n *html.Node) {
	for _, p := range ps {
		p.addTo(n)
	}
}

func (t shown) addTo(n *html.Node) {
	if t != "" {
		n.AppendChild(&html.Node{Type: html.TextNode, Data: string(t)})
	}
}

// attr is an attribute. Its value is a word of this program, never text of a user or a host.
type attr struct{ name, value string }

func (a attr) addTo(n *html.Node) {
	n.Attr = append(n.Attr, html.Attribute{Key: a.name, Val: a.value})
}

// element is a value, so that it can be in a page more than once.
type element struct {
	tag     string
	content parts
}

func (e element) addTo(parent *html.Node) {
	n := &html.Node{Type: html.ElementNode, Data: e.tag}
	e.content.addTo(n)
	parent.AppendChild(n)
}

func el(tag string, content ...part) element { return element{tag, content} }

// class is the attribute, or nothing for "".
func class(name string) part { return when(name != "", attr{"class", name}) }

func id(name string) part { return attr{"id", name} }

func when(is bool, content ...part) part {
	if !is {
		return parts(nil)
	}
	return parts(content)
}

func each[T any](list []T, show func(T) part) part {
	out := make(parts, len(list))
	for i, x := range list {
		out[i] = show(x)
	}
	return out
}

func number(n int) shown { return shown(itoa(n)) }

// The white space between elements.
const nl, sp shown = "\n", " "

func span(name string, content ...part) part { return el("span", class(name), parts(content)) }

// document renders a page. Its style and script run because of their digests. Nothing else does,
// and nothing is loaded.
func document(title shown, style, script string, body ...part) ([]byte, error) {
	policy := fmt.Sprintf("default-src 'none'; style-src '%s'; script-src '%s'; img-src data:; base-uri 'none'; "+
		"form-action 'none'", digestOf(style), digestOf(script))
	meta := func(name, content string) part { return el("meta", attr{"name", name}, attr{"content", content}) }
	doc := &html.Node{Type: html.DocumentNode}
	doc.AppendChild(&html.Node{Type: html.DoctypeNode, Data: "html"})
	el("html", attr{"lang", "en"},
		el("head",
			el("meta", attr{"charset", "utf-8"}),
			el("meta", attr{"http-equiv", "Content-Security-Policy"}, attr{"content", policy}),
			meta("referrer", "no-referrer"), meta("viewport", "width=device-width, initial-scale=1"),
			meta("color-scheme", "light dark"), el("link", attr{"rel", "icon"}, attr{"href", "data:,"}),
			el("title", title),
			el("style", shown(style))),
		el("body", nl, parts(body), el("script", shown(script)))).addTo(doc)
	var b bytes.Buffer
	err := html.Render(&b, doc)
	return b.Bytes(), err
}

// chapter is a section with a heading that names it.
func chapter(name string, title shown, content ...part) part {
	return parts{nl, el("section", attr{"aria-labelledby", name}, nl, el("h2", id(name), title), nl, parts(content), nl)}
}

func items(list []shown) part { return each(list, func(t shown) part { return el("li", t) }) }
