// SPDX-License-Identifier: Apache-2.0
// The first card of the overview and of a summary: the master's findings, which are those of `tripod doctor`, causes first.
import { optional, pause } from "./api.js";
import { card, chip, h } from "./dom.js";
import { objectAddress, objectLink } from "./links.js";

const SHOWN = 20, NAMED = 4;
const FRESH_MS = 15000, AGAIN_MS = 300;
// The result of probes is shown for so long; then the master's own report returns.
const PROBED_MS = 60000;
const TONES = { error: "bad", warning: "warn" };

// The examination that the user has asked for.
const probes = { state: "none", report: null, endedAt: 0 };

// A master answers with its last report, and only then judges again. Null: the user may not read it.
async function loadReport(path, signal) {
	const last = await optional(path, signal);

	if (last === null || Date.now() - last.judgedMs < FRESH_MS) return last;
	await pause(AGAIN_MS);
	return optional(path, signal);
}

const loadPermitted = (query, signal) => loadReport(`/ui/object-findings?${new URLSearchParams(query)}`, signal);

async function loadAll(signal) {
	if (probes.state === "running") {
		const report = await optional("/ui/examination", signal);

		if (report?.findings) Object.assign(probes, { state: "none", report, endedAt: Date.now() });
	}
	if (Date.now() < probes.endedAt + PROBED_MS) return probes.report;
	return loadReport("/ui/findings", signal);
}

export async function loadFindings(namespace, signal) {
	const report = await loadAll(signal);

	return report ? { ...report, isOfCluster: true } : loadPermitted({ namespace }, signal);
}

function startProbes(event) {
	probes.state = "running";
	event.target.disabled = true;
}

// Faults of machines and of the cluster concern every namespace.
function concerns(finding, namespace) {
	return !namespace || finding.where.length === 0 ||
		finding.where.some((name) => !name.includes("/") || name.startsWith(`${namespace}/`));
}

const qualify = ({ group, resource }) => (group ? `${resource}.${group}` : resource);
const note = (...text) => h("p", { className: "dim" }, ...text);

// `all`: the result of resources().
function drawPlace(place, resource, all) {
	const kind = all.find((r) => qualify(r) === resource), [name, namespace] = place.split("/").reverse();

	if (!kind) return place;
	return [objectLink(kind, namespace, name, place),
		resource === "pods" && [" (", h("a", { href: `${objectAddress(kind, namespace, name)}/logs` }, "logs"), ")"]];
}

function drawPlaces({ where, places, resources = [] }, all) {
	return places > 0 && [where.slice(0, NAMED).map((place, i) => [i > 0 && ", ", drawPlace(place, resources[i], all)]),
		places > NAMED && ` and ${places - NAMED} more`, ": "];
}

function drawFinding(finding, all) {
	return h("div", { className: "finding" },
		h("p", {}, chip(TONES[finding.level] || "dim", finding.subject), drawPlaces(finding, all), finding.text),
		finding.detail !== "" && note(finding.detail), note(`→ ${finding.advice}`));
}

// For an administrator, what was skipped is mostly about machines, and left to the command.
function listFindings({ findings, effects, skipped, isOfCluster }) {
	return [...findings, ...effects.map((effect) => ({ ...effect, level: "effect", advice: "this follows from another fault" })), ...(isOfCluster ? [] : skipped)];
}

function drawList(list, all) {
	return [list.slice(0, SHOWN).map((finding) => drawFinding(finding, all)),
		list.length > SHOWN && note(h("code", {}, "tripod doctor"), ` shows ${list.length - SHOWN} more.`)];
}

export function findingsCard(report, namespace, all) {
	if (report === null) return card("Findings", note(`You may not list the objects of ${namespace || "all namespaces"}. Enter a namespace of yours above.`));
	if (!report.findings) return card("Findings", note("The master is examining the cluster."));
	const list = listFindings(report).filter((finding) => concerns(finding, namespace));
	const button = report.isOfCluster && h("button", { onclick: startProbes, disabled: probes.state === "running" }, "Examine now");

	return card(["Findings", button], list.length === 0 && note("No problem found."), drawList(list, all));
}

// Resolves with a function that draws the findings of an object and of its pods. A failure leaves the rest of the page usable.
export async function loadObjectFindings(where, signal) {
	try {
		const report = await loadPermitted({ namespace: where.namespace, resource: qualify(where), name: where.name }, signal);
		const list = report?.findings ? listFindings(report) : [];

		return (all) => list.length > 0 && card("Findings", drawList(list, all));
	} catch (e) {
		return () => card("Findings", note(`Not known: ${e.message}`));
	}
}
