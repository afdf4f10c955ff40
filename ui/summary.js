// SPDX-License-Identifier: Apache-2.0
// The first tab of an object: the columns that the masters define for its kind, its warnings, details and conditions.
import { cellsOf, get, pause, resources, TABLE } from "./api.js";
import { chart } from "./chart.js";
import { containerCards } from "./containers.js";
import { details } from "./details.js";
import { age, bytes, card, cores, h, quantity, table, update } from "./dom.js";
import { eventLines, loadEvents } from "./events.js";
import { loadObjectFindings } from "./findings.js";
import { NODES, objectLink, referenceLink } from "./links.js";
import { usageCharts } from "./overview.js";
import { statusCell } from "./status.js";
import { trafficCard } from "./traffic.js";

function labels(values) {
	return Object.entries(values || {}).map(([k, v]) => h("span", { className: "chip" }, v ? `${k}=${v}` : k));
}

function columnFacts({ columnDefinitions: columns, rows }, isPod) {
	const cells = cellsOf(columns, rows[0]);

	return columns.filter(({ name }) => !/^(Name|Age|Created At)$/i.test(name) && !/^(<none>|<unset>|<unknown>|)$/.test(cells[name] ?? ""))
		.map(({ name }) => [name, isPod && name === "Node" ? objectLink(NODES, "", cells.Node) : statusCell(name, cells, isPod)]);
}

function facts(o, columns, all) {
	const m = o.metadata, owner = (m.ownerReferences || []).find((r) => r.controller);
	const list = [...columns, ["Message", typeof o.status?.message === "string" && o.status.message],
		["Requested", o.kind === "PersistentVolumeClaim" && o.spec.resources?.requests?.storage],
		["Namespace", m.namespace], ["Created", m.creationTimestamp && `${age(m.creationTimestamp)} ago`], ["Controlled by", owner && referenceLink(all, owner, m.namespace)],
		["Being deleted", m.deletionTimestamp && (m.finalizers ? `waits for ${m.finalizers.join(", ")}` : "yes")], ["Labels", labels(m.labels)]];

	return h("article", { className: "card" }, h("dl", { className: "facts" },
		list.filter(([, value]) => value && value.length !== 0).map(([name, value]) => [h("dt", {}, name), h("dd", {}, value)])));
}

function conditions({ status }) {
	return Array.isArray(status?.conditions) && status.conditions.length > 0 && card("Conditions", table(["Type", "Status", "Since", "Reason"],
		status.conditions.map((c) => [c.type, c.status, age(c.lastTransitionTime), [c.reason, c.message].filter(Boolean).join(": ")])));
}

// The masters keep no history of pods: this chart begins when the page is opened.
function podHistory() {
	const points = { cpu: [], memory: [] };

	return (usage) => {
		const sum = (resource) => usage.containers.reduce((total, c) => total + quantity(c.usage[resource]), 0);
		const time = Date.parse(usage.timestamp);

		if (!points.cpu.length || points.cpu[points.cpu.length - 1].time < time) {
			points.cpu.push({ time, value: sum("cpu") });
			points.memory.push({ time, value: sum("memory") });
		}
		return h("div", { className: "cards charts" },
			h("article", { className: "card" }, chart({ title: "CPU", points: points.cpu, format: cores })),
			h("article", { className: "card" }, chart({ title: "Memory", points: points.memory, format: bytes, className: "second" })));
	};
}

export function eventsOf({ where, kind, signal }, fields) {
	return loadEvents(where.namespace || "default", { "involvedObject.name": where.name, "involvedObject.kind": kind.kind, ...fields }, signal);
}

export async function showSummary(body, context) {
	const { signal, where, path, kind } = context;
	const all = await resources(), history = podHistory(), revealed = new Set();
	const isPod = kind.kind === "Pod" && !kind.group, isNode = kind.kind === "Node" && !kind.group;
	const usagePath = isPod ? `/apis/metrics.k8s.io/v1beta1/namespaces/${where.namespace}/pods/${where.name}` : isNode && `/ui/usage?node=${encodeURIComponent(where.name)}`;
	let redraw;

	while (!signal.aborted) {
		const [answer, warnings, usage, drawFindings] = await Promise.all([get(`${path}?includeObject=Object`, { signal, headers: { Accept: TABLE } }),
			eventsOf(context, { type: "Warning" }), usagePath ? get(usagePath, { signal, once: true }).catch(() => null) : null, loadObjectFindings(where, signal)]);
		// An aggregated API may have no tables.
		const isTable = answer.kind === "Table", o = isTable ? answer.rows[0].object : answer;
		// An earlier object of this name may have left events. Those of nodes have the name as their UID.
		const own = (warnings || []).filter((e) => isNode || !e.involvedObject.uid || e.involvedObject.uid === o.metadata.uid);

		redraw = async () => update(body, drawFindings(all), facts(o, isTable ? columnFacts(answer, isPod) : [], all), await trafficCard(where, signal),
			await details(kind, o, { signal, usage, revealed, redraw: () => redraw() }), own.length > 0 && card("Warnings", eventLines(own.slice(0, 5))),
			containerCards(kind, o), isPod && usage && history(usage), isNode && usage && usageCharts(usage, [o]), conditions(o));
		await redraw();
		await pause(5000);
	}
}
