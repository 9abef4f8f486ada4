(() => {
  const byId = id => document.getElementById(id);
  const all = (selector, root = document) => [...root.querySelectorAll(selector)];

  // The graph of blocks is drawn from their list.
  const drawn = byId("graph");
  if (drawn) {
    const svgOf = (name, attributes, ...children) => {
      const e = document.createElementNS("http://www.w3.org/2000/svg", name);
      for (const [k, v] of Object.entries(attributes)) e.setAttribute(k, v);
      e.append(...children);
      return e;
    };
    drawn.hidden = byId("legend").hidden = false;
    const graph = new dagre.graphlib.Graph().setGraph({rankdir: "LR", nodesep: 10, ranksep: 40});
    graph.setDefaultEdgeLabel(() => ({}));
    const svg = svgOf("svg", {"aria-hidden": "true"},
      svgOf("marker", {id: "arrow", viewBox: "0 0 8 8", refX: 8, refY: 4, markerWidth: 7, markerHeight: 7, orient: "auto"}, svgOf("path", {d: "M0 0L8 4L0 8z"})));
    drawn.append(svg);
    const items = all("#blocks li");
    for (const li of items) {
      const name = li.firstElementChild;
      const text = svgOf("text", {}, name.textContent);
      const box = svgOf("g", {class: li.className}, text);
      svg.append(box);
      graph.setNode(name.textContent, {box, text, link: name.getAttribute("href"), width: text.getComputedTextLength() + 16, height: 26});
    }
    for (const li of items)
      for (const need of all("b", li))
        if (graph.hasNode(need.textContent)) graph.setEdge(need.textContent, li.firstElementChild.textContent);
    dagre.layout(graph);
    for (const id of graph.nodes()) {
      const n = graph.node(id), x = n.x - n.width / 2, y = n.y - n.height / 2;
      n.box.prepend(svgOf("rect", {x, y, width: n.width, height: n.height, rx: 4}));
      n.text.setAttribute("x", x + 8);
      n.text.setAttribute("y", n.y + 4.5);
      if (n.link) {
        const a = svgOf("a", {href: n.link, tabindex: -1});
        a.append(...n.box.childNodes);
        n.box.append(a);
      }
    }
    for (const e of graph.edges())
      svg.append(svgOf("path", {d: "M" + graph.edge(e).points.map(p => p.x + " " + p.y).join("L"), "marker-end": "url(#arrow)"}));
    // Arrows may run outside the size that the layout reports.
    const drawing = svg.getBBox(), margin = 4;
    const width = drawing.width + 2 * margin, height = drawing.height + 2 * margin;
    svg.setAttribute("viewBox", `${drawing.x - margin} ${drawing.y - margin} ${width} ${height}`);
    svg.setAttribute("width", width);
    svg.setAttribute("height", height);
    byId("blocks").open = false;
  }

  const tools = byId("tools");
  if (!tools) return;
  tools.hidden = false;
  const search = byId("search"), found = byId("found"), fold = byId("fold");
  const changes = all(".change");

  // Every word must be in a change; host:NAME is a host with just that name.
  let texts;
  const opened = new Set();
  const find = () => {
    texts ??= changes.map(c => ({
      head: c.firstElementChild.textContent.toLowerCase(),
      text: c.textContent.toLowerCase(),
      hosts: new Set(all(".names", c).pop().textContent.toLowerCase().split(", ")),
    }));
    const words = search.value.toLowerCase().split(/\s+/).filter(Boolean);
    for (const c of opened) c.open = false;
    opened.clear();
    let n = 0;
    changes.forEach((c, i) => {
      const t = texts[i];
      const has = w => w.startsWith("host:") ? t.hosts.has(w.slice(5)) : t.text.includes(w);
      c.hidden = !words.every(has);
      if (c.hidden) return;
      n++;
      // What matched is in the folded part: show it.
      if (!c.open && opened.size < 20 && words.some(w => !w.startsWith("host:") && !t.head.includes(w))) {
        c.open = true;
        opened.add(c);
      }
    });
    for (const d of all(".alike")) {
      const here = all(".change:not([hidden])", d).length;
      d.hidden = !here;
      if (words.length && here && n <= 50 && !d.open) {
        d.open = true;
        opened.add(d);
      }
    }
    for (const b of all(".block")) b.hidden = !b.querySelector(".change:not([hidden])");
    found.textContent = words.length ? `${n} of ${changes.length} changes` : "";
  };
  search.addEventListener("input", find);
  tools.addEventListener("submit", e => e.preventDefault());
  document.addEventListener("keydown", e => {
    if (e.key === "/" && !e.ctrlKey && !e.metaKey && !e.altKey && e.target !== search) {
      e.preventDefault();
      search.focus();
    } else if (e.key === "Escape" && e.target === search) {
      search.value = "";
      find();
    }
  });
  document.addEventListener("click", e => {
    const host = e.target.closest(".card li");
    if (!host) return;
    search.value = "host:" + host.textContent;
    find();
    byId("changes").scrollIntoView();
  });

  fold.addEventListener("click", () => {
    const open = fold.getAttribute("aria-pressed") === "false";
    for (const c of [...changes, ...all(".alike")]) c.open = open;
    opened.clear();
    fold.setAttribute("aria-pressed", open);
    fold.textContent = open ? "Fold all" : "Unfold all";
  });

  // A link to a change shows it, whatever is searched for.
  const jump = () => {
    const target = location.hash && byId(location.hash.slice(1));
    if (!target) return;
    if (target.hidden || target.closest("[hidden]")) {
      search.value = "";
      find();
    }
    for (let d = target.closest("details"); d; d = d.parentElement.closest("details")) d.open = true;
    target.scrollIntoView();
  };
  addEventListener("hashchange", jump);
  jump();

  // Paper has no folds. Of changes that are alike it has the first.
  let folded = [];
  addEventListener("beforeprint", () => {
    folded = changes.filter(c => !c.open && !c.closest(".alike:not([open])"));
    for (const c of folded) c.open = true;
  });
  addEventListener("afterprint", () => {
    for (const c of folded) c.open = false;
  });
})();
