// SPDX-License-Identifier: Apache-2.0
// Creates elements. Text is always set as text, never parsed as HTML.

const SVG = "http://www.w3.org/2000/svg";

function append(parent, child) {
	if (Array.isArray(child)) child.forEach((c) => append(parent, c));
	else if (child != null && child !== false) parent.append(child);
}

function create(element, attributes, children) {
	for (const [name, value] of Object.entries(attributes || {})) {
		if (value == null || value === false) continue;
		if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
		else if (name in element && name !== "list" && element.namespaceURI !== SVG) element[name] = value;
		else element.setAttribute(name, value === true ? "" : value);
	}
	append(element, children);
	return element;
}

// h("a", { href: "#/", className: "x", onclick: f }, "text", [more, elements])
export function h(tag, attributes, ...children) {
	return create(document.createElement(tag), attributes, children);
}

export function svg(tag, attributes, ...children) {
	return create(document.createElementNS(SVG, tag), attributes, children);
}

const icons = {
	overview: "M4 13h6V4H4zM14 20h6v-9h-6zM4 20h6v-3H4zM14 7h6V4h-6z",
	node: "M4 5h16v6H4zM4 13h16v6H4zM7 8h.01M7 16h.01",
	workload: "M12 3l8 4.5v9L12 21l-8-4.5v-9zM12 12l8-4.5M12 12v9M12 12L4 7.5",
	pod: "M12 4a8 8 0 1 0 0 16 8 8 0 0 0 0-16zM12 9v6M9 12h6",
	network: "M12 8a2.5 2.5 0 1 0 0-5 2.5 2.5 0 0 0 0 5zM5 21a2.5 2.5 0 1 0 0-5 2.5 2.5 0 0 0 0 5zM19 21a2.5 2.5 0 1 0 0-5 2.5 2.5 0 0 0 0 5zM12 8v4M12 12l-6 4M12 12l6 4",
	storage: "M5 6c0-1.7 3.1-3 7-3s7 1.3 7 3-3.1 3-7 3-7-1.3-7-3zM5 6v12c0 1.7 3.1 3 7 3s7-1.3 7-3V6M5 12c0 1.7 3.1 3 7 3s7-1.3 7-3",
	config: "M5 7h14M5 12h14M5 17h14M9 5v4M15 10v4M8 15v4",
	timeline: "M4 12a8 8 0 1 0 3-6.2L4 9M4 4v5h5M12 8v4l3 2",
	search: "M11 4a7 7 0 1 0 0 14 7 7 0 0 0 0-14zM16 16l4 4",
	more: "M5 12h.01M12 12h.01M19 12h.01",
	theme: "M12 4a8 8 0 1 0 8 8 6 6 0 0 1-8-8z",
	leave: "M10 5H5v14h5M14 8l4 4-4 4M18 12H9",
};

export function icon(name) {
	return svg("svg", { viewBox: "0 0 24 24", class: "icon", "aria-hidden": "true" }, svg("path", { d: icons[name] }));
}

// Call the result after a redraw: it gives the focus to the successor of the element that had it. That is the one in
// its place, whose text may have changed. For a link, or if the places have moved, it is its equal.
function saveFocus(element) {
	const old = document.activeElement;

	if (old === element || !element.contains(old)) return () => {};
	const peers = () => [...element.querySelectorAll(old.localName)];
	const twins = () => peers().filter((e) => e.isEqualNode(old));
	const count = peers().length;
	const twin = twins().indexOf(old), place = old.localName === "a" ? -1 : peers().indexOf(old);

	return () => {
		const successor = (peers().length !== count && twins()[twin]) || peers()[place] || twins()[twin];

		if (!old.isConnected) successor?.focus({ preventScroll: true });
	};
}

export function replace(element, ...children) {
	const restoreFocus = saveFocus(element);

	element.replaceChildren();
	append(element, children);
	restoreFocus();
}

// Like replace, but keeps the children that are the same as before, with their selected text, focus and scroll position.
export function update(element, ...children) {
	const restoreFocus = saveFocus(element), wanted = [...h("div", {}, children).children];

	wanted.forEach((child, i) => {
		if (i >= element.children.length) element.append(child);
		else if (!element.children[i].isEqualNode(child)) element.children[i].replaceWith(child);
	});
	while (element.children.length > wanted.length) element.lastElementChild.remove();
	restoreFocus();
}

// `title`: a text, or a text and a link.
export function card(title, ...children) {
	const [text, link] = [title].flat();

	return h("article", { className: "card" }, h("header", {}, h("strong", {}, text), link), children);
}

export const chip = (tone, text) => h("span", { className: `chip ${tone}` }, text);

// Stands in for content that is on its way.
export const loading = () => h("p", { className: "dim loading", role: "status" }, "Loading…");

export function diffLines(diff) {
	const classes = { "+": "added", "-": "removed", "@": "dim" };

	return h("pre", { className: "diff", tabIndex: 0, ariaLabel: "Difference" },
		diff.trimEnd().split("\n").map((line) => h("div", { className: classes[line[0]] }, line)));
}

// On a phone the cells of a row flow, each behind the name of its column.
export function tableCell(name, content) {
	return h("td", { "data-name": name }, content === "" ? null : content);
}

export function table(names, rows) {
	return rows.length === 0 ? h("p", { className: "dim" }, "None.") : h("div", { className: "table" }, h("table", {},
		h("thead", {}, h("tr", {}, names.map((name) => h("th", {}, name)))),
		h("tbody", {}, rows.map((cells) => h("tr", {}, cells.map((content, i) => tableCell(names[i], content)))))));
}

// "3d4h", as kubectl shows an age.
export function age(time, now = Date.now()) {
	const s = Math.max(0, Math.floor((now - Date.parse(time)) / 1000));

	if (!time || Number.isNaN(s)) return "";
	if (s < 120) return `${s}s`;
	if (s < 3600) return `${Math.floor(s / 60)}m`;
	if (s < 48 * 3600) return `${Math.floor(s / 3600)}h`;
	return `${Math.floor(s / 86400)}d`;
}

const suffixes = { n: 1e-9, u: 1e-6, m: 1e-3, k: 1e3, M: 1e6, G: 1e9, T: 1e12, P: 1e15, E: 1e18,
	Ki: 2 ** 10, Mi: 2 ** 20, Gi: 2 ** 30, Ti: 2 ** 40, Pi: 2 ** 50, Ei: 2 ** 60 };

// A Kubernetes quantity ("250m", "1.5Gi", "1e3") as a number.
export function quantity(text) {
	const found = /^([-+]?[0-9.]+(?:[eE][-+]?[0-9]+)?)([a-zA-Z]*)$/.exec(text || "");

	return found ? Number(found[1]) * (suffixes[found[2]] || 1) : 0;
}

export function bytes(n) {
	for (const unit of ["B", "KiB", "MiB", "GiB", "TiB"]) {
		if (n < 1024 || unit === "TiB") return `${n >= 10 || unit === "B" ? Math.round(n) : n.toPrecision(2)} ${unit}`;
		n /= 1024;
	}
}

export function cores(n) {
	return n < 1 ? `${Math.round(n * 1000)}m` : n.toFixed(n < 10 ? 2 : 1);
}
