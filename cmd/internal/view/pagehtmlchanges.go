package view

func (p page) changes() part {
	return parts{shown("\n"), el("section", attr{"aria-labelledby", "changes"}, shown("\n"),
		el("h2", id("changes"), attr{"tabindex", "-1"}, shown("Changes")), shown("\n"),
		el("form", id("tools"), attr{"role", "search"}, attr{"hidden", ""}, shown("\n"),
			el("label", attr{"for", "search"}, shown("Search")), shown("\n"),
			el("input", id("search"), attr{"type", "search"}, attr{"autocomplete", "off"}, attr{"spellcheck", "false"},
				attr{"placeholder", "words, or host:a1"}, attr{"aria-describedby", "found"}), shown("\n"),
			el("button", attr{"type", "button"}, id("fold"), attr{"aria-pressed", "false"}, shown("Unfold all")), shown("\n"),
			el("output", id("found"), attr{"for", "search"}), shown("\n")),
		each(p.Changed, func(s pageSection) part {
			return parts{shown("\n"), el("section", class("block"), id(s.ID), shown("\n"), el("h3", s.Head, shown(" "), el("small", s.Place)),
				each(s.Changes, func(c pageChange) part {
					return parts{shown("\n"), c.part(), when(len(c.Alike) > 0, shown("\n"), el("details", class("alike"),
						el("summary", number(len(c.Alike)), shown(" more like this, each with its own content, on "), c.AlikeOn),
						each(c.Alike, func(c pageChange) part { return parts{shown("\n"), c.part()} })))}
				}), shown("\n"))}
		}), shown("\n"))}
}

func (c pageChange) part() part {
	span := func(name string, content ...part) part { return el("span", class(name), parts(content)) }
	return el("details", class("change"), id(c.ID), shown("\n"),
		el("summary",
			el("span", class("sign "+c.Class), attr{"title", string(c.Word)}, c.Sign), shown(" "), el("code", c.Addr),
			when(c.Path != "", shown(" "), el("code", class("path"), c.Path)), shown(" "),
			span("on", shown("on "), span("names", c.Hosts), when(c.On > 1, shown(" ("), number(c.On), shown(" hosts)"))),
			when(c.Risk != "", shown(" "), span("badge "+c.RiskClass, c.Risk)),
			when(len(c.UsedBy) > 0, shown(" "), span("badge high", shown("in use"))),
			when(c.Drift, shown(" "), span("badge medium", shown("changed on the host"))),
			when(c.Gist != "", span("gist", c.Gist))), shown("\n"),
		el("div", class("body"), shown("\n"),
			when(len(c.Fields) > 0, el("dl", each(c.Fields, func(f pageField) part {
				return parts{shown("\n"), el("dt", f.Name), el("dd", f.value())}
			}), shown("\n")), shown("\n")),
			when(c.OwnName, el("p", shown("<host> stands for the host's own name.")), shown("\n")),
			each(c.Why, func(t shown) part { return parts{el("p", shown("Because "), t), shown("\n")} }),
			each(c.Notes, func(t shown) part { return parts{el("p", class("note"), shown("Note: "), t), shown("\n")} }),
			when(len(c.UsedBy) > 0, el("h4", shown("In use by")), el("ul", items(c.UsedBy)), shown("\n")),
			when(len(c.Ops) > 0, el("h4", shown("What runs on each host")), el("ol", items(c.Ops)), shown("\n")),
			when(c.AllHosts != "", el("p", class("hosts"), shown("On "), span("names", c.AllHosts)), shown("\n"))), shown("\n"))
}

func (f pageField) value() part {
	switch {
	case len(f.Lines) > 0:
		return parts{el("pre", each(f.Lines, func(l pageLines) part {
			if l.Class == "ins" || l.Class == "del" {
				return el(l.Class, l.Text)
			}
			return el("span", class(l.Class), l.Text)
		})), when(f.More > 0, el("p", number(f.More), shown(" more lines: "), el("code", shown("clusterform plan -expand")), shown(" shows them.")))}
	case len(f.PerHost) > 0:
		return el("pre", each(f.PerHost, func(t shown) part { return t + "\n" }))
	}
	return parts{when(f.Before != "", el("del", f.Before)), when(f.Before != "" && f.After != "", shown(" → ")), when(f.After != "", el("ins", f.After))}
}
