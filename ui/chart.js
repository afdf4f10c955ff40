// SPDX-License-Identifier: Apache-2.0
// Area charts of values over time.
import { h, svg } from "./dom.js";

const WIDTH = 600, HEIGHT = 120;

// points: [{ time, value }] in order; null is a gap. max: the upper end, for example the capacity; 0: the largest value.
export function chart({ title, points, format, max = 0, className = "" }) {
	const known = points.filter((p) => p.value != null);
	const top = Math.max(max, ...known.map((p) => p.value), 1e-9) * 1.05;
	const last = points.length ? points[points.length - 1].time : 1;
	const first = points.length ? Math.min(points[0].time, last - 300000) : 0;
	const x = (time) => ((time - first) / Math.max(last - first, 1)) * WIDTH;
	const y = (value) => HEIGHT - (value / top) * HEIGHT;
	const parts = [];

	points.forEach((p, i) => {
		if (p.value == null) return;
		if (i === 0 || points[i - 1].value == null) parts.push([]);
		parts[parts.length - 1].push(`${x(p.time).toFixed(1)},${y(p.value).toFixed(1)}`);
	});
	const now = known.length ? known[known.length - 1].value : null;
	const reading = h("output", {}, now == null ? "no data" : format(now));
	const mark = svg("line", { class: "mark", y1: 0, y2: HEIGHT, visibility: "hidden" });
	const drawing = svg("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img", "aria-label": title },
		[0.25, 0.5, 0.75].map((part) => svg("line", { class: "grid", x1: 0, x2: WIDTH, y1: HEIGHT * part, y2: HEIGHT * part })),
		max > 0 && svg("line", { class: "limit", x1: 0, x2: WIDTH, y1: y(max), y2: y(max) }),
		parts.map((p) => [
			svg("path", { class: "area", d: `M${p[0].split(",")[0]},${HEIGHT}L${p.join("L")}L${p[p.length - 1].split(",")[0]},${HEIGHT}Z` }),
			svg("path", { class: "line", d: `M${p.join("L")}${p.length === 1 ? "h1" : ""}` }),
		]), mark);

	let marked = known.length - 1;

	function markPoint(index) {
		const point = known[index];

		if (!point) return;
		const time = new Date(point.time).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit" });

		marked = index;
		mark.setAttribute("visibility", "visible");
		mark.setAttribute("x1", x(point.time));
		mark.setAttribute("x2", x(point.time));
		reading.textContent = `${format(point.value)} at ${time}`;
	}
	function unmark() {
		mark.setAttribute("visibility", "hidden");
		reading.textContent = now == null ? "no data" : format(now);
	}

	drawing.setAttribute("tabindex", 0);
	drawing.addEventListener("pointermove", (event) => {
		const box = drawing.getBoundingClientRect();
		const time = first + ((event.clientX - box.left) / box.width) * (last - first);
		const distances = known.map((p) => Math.abs(p.time - time));

		markPoint(distances.indexOf(Math.min(...distances)));
	});
	drawing.addEventListener("keydown", (event) => {
		const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];

		if (step && !event.altKey) markPoint(known[marked + step] ? marked + step : marked);
	});
	drawing.addEventListener("pointerleave", unmark);
	drawing.addEventListener("blur", unmark);
	return h("figure", { className: `chart ${className}` }, h("figcaption", {}, h("span", {}, title), reading), drawing,
		h("div", { className: "axis" }, h("span", {}, first ? new Date(first).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit" }) : ""),
			max > 0 && h("span", {}, `of ${format(max)}`), h("span", {}, "now")));
}

// A bar with a share of a whole, which is coloured above 80 and 95 per cent if it `warns`.
export function meter(value, max, label, { warns = true } = {}) {
	const part = max > 0 ? Math.min(value / max, 1) : 0;
	const bar = h("div", { className: `meter ${!warns ? "" : part > 0.95 ? "bad" : part > 0.8 ? "warn" : ""}`, role: "meter", ariaLabel: label,
		ariaValueNow: String(Math.round(part * 100)), ariaValueMin: "0", ariaValueMax: "100" }, h("div", {}));

	bar.firstChild.style.width = `${part * 100}%`;
	return bar;
}
