// SPDX-License-Identifier: Apache-2.0
// Events of the core API, also those that were written through events.k8s.io.
import { optional, resourcePath } from "./api.js";
import { age, h } from "./dom.js";
import { referenceLink } from "./links.js";

export const eventTime = (e) => e.series?.lastObservedTime || e.lastTimestamp || e.eventTime || e.metadata.creationTimestamp;
export const eventCount = (e) => e.series?.count || e.count || 1;

// Newest first; null without access. `fields`: { "involvedObject.kind": "Pod" }.
export async function loadEvents(namespace, fields, signal) {
	const fieldSelector = Object.entries(fields).map(([k, v]) => `${k}=${v.replace(/[\\,=]/g, "\\$&")}`).join(",");
	const list = await optional(`${resourcePath({ version: "v1", resource: "events", namespace })}?${new URLSearchParams({ limit: 2000, fieldSelector })}`, signal);

	return list && list.items.sort((a, b) => Date.parse(eventTime(b)) - Date.parse(eventTime(a)));
}

// With `all`, the result of resources(), each line also names its object.
export function eventLines(events, all) {
	return h("ul", { className: "lines" }, events.map((e) => {
		const about = e.involvedObject;

		return h("li", {}, h("time", { dateTime: eventTime(e) }, age(eventTime(e))), h("b", { className: e.type === "Warning" ? "bad-text" : "" }, e.reason), " ",
			all && [referenceLink(all, about, about.namespace), about.namespace && h("span", { className: "dim" }, ` in ${about.namespace}`), ": "],
			e.message, eventCount(e) > 1 && h("span", { className: "dim" }, ` (${eventCount(e)} times)`));
	}));
}
