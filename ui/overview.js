// SPDX-License-Identifier: Apache-2.0
// The first page: what needs attention, nodes, masters, usage of the last hour, warnings.
import { isSilent, optional, pause, resources, setMasters } from "./api.js";
import { chart, meter } from "./chart.js";
import { age, bytes, card, cores, h, quantity, replace, update } from "./dom.js";
import { eventCount, eventLines, loadEvents } from "./events.js";
import { findingsCard, loadFindings } from "./findings.js";
import { isUnfinished, upgradeCard } from "./upgrade.js";
import { loadVolumeCards } from "./volumes.js";

async function loadStatus(signal) {
	const status = await optional("/ui/status", signal);

	if (status) setMasters(status.members.map((m) => m.api).filter(Boolean));
	return status;
}

// The kernel keeps the connections of a frozen master open, so the other masters may not report it as down.
const isSuspect = (m) => m.role !== "down" && isSilent(m.api);

function masterCard(m) {
	const days = m.certificateExpires ? Math.floor((m.certificateExpires * 1000 - Date.now()) / 86400000) : null;

	return h("article", { className: `card master ${m.role === "down" ? "bad" : ""}` },
		h("header", {}, h("span", { className: `dot ${m.role === "down" || isSuspect(m) ? "bad" : "good"}` }), h("strong", {}, m.name),
			h("span", { className: `chip ${m.role === "leader" ? "accent" : m.role === "down" ? "bad" : ""}` }, m.role)),
		h("p", { className: "dim" }, m.witness ? "witness, serves no API" : m.api.replace("https://", "")),
		isSuspect(m) && h("p", { className: "bad-text" }, "Does not answer this browser."),
		h("p", { className: "dim" }, m.version || "version unknown", days != null && ` · certificate valid for ${days} days`));
}

// Those of the master that serves this page.
function backupCard(b) {
	const ago = (ms) => ms ? `${age(new Date(ms).toISOString())} ago` : "none yet";

	return card("Backups", !b ? h("p", { className: "dim" }, "Off. tripod backup configure --on turns them on.") : [
		h("p", { className: b.outOfDate ? "bad-text" : "" }, `Changes: ${ago(b.local)}`, "s3" in b && ` · in ${b.directory || "S3"}: ${ago(b.s3)}`),
		h("p", { className: "dim" }, `Full backup: ${ago(b.full)}`),
		b.problem !== "" && h("p", { className: "bad-text" }, b.problem)]);
}

function mastersSection(status) {
	if (!status) return null;
	const down = status.members.filter((m) => m.role === "down").length;
	const voters = status.members.filter((m) => m.role !== "learner").length;
	const kind = status.members.some((m) => m.witness) ? "member" : "master";
	const spare = Math.floor((voters - 1) / 2) - down;

	return [
		h("div", { className: "cards" }, status.members.map(masterCard)),
		h("div", { className: "cards" },
			h("article", { className: "card" }, h("header", {}, h("strong", {}, "Raft")),
				h("p", {}, `Term ${status.term}, revision ${status.revision.toLocaleString()}`),
				h("p", { className: spare < 0 || !status.ready ? "bad-text" : "dim" }, spare < 0 ? "No quorum: writes are refused." :
					!status.ready ? "This master has no leader: writes are refused." :
					spare === 0 ? `The failure of one more ${kind} stops writes.` :
					status.members.some(isSuspect) ? `It is not known how many more ${kind}s may fail.` : `${spare} more ${kind}${spare === 1 ? "" : "s"} may fail.`)),
			h("article", { className: "card" }, h("header", {}, h("strong", {}, "Store")),
				h("p", {}, `${bytes(status.storeBytes)} of ${bytes(status.quotaBytes)}`), meter(status.storeBytes, status.quotaBytes, "Store"),
				status.alarms.map((a) => h("p", { className: "bad-text" }, `Alarm: ${a}`))),
			backupCard(status.backup)),
	];
}

// An Event counts the elections of one master, and lasts for an hour after the last of them.
function changesSection(events) {
	const total = events.reduce((sum, e) => sum + eventCount(e), 0);
	const first = events.map((e) => e.firstTimestamp || e.metadata.creationTimestamp).sort()[0];

	return card("Leader elections", total === 0 ? h("p", { className: "dim" }, "None in the last hour.") :
		[h("p", { className: "figure" }, `${total}`, h("small", {}, ` in the last ${age(first)}`)), eventLines(events.slice(0, 5).map((e) => ({ ...e, reason: "" })))]);
}

// The values of /ui/usage: one for each minute, the last one is now.
function usagePoints(values) {
	return values.map((value, i) => ({ time: Date.now() - (values.length - 1 - i) * 60000, value }));
}

export function usageCharts(usage, nodes) {
	// A lost node offers nothing, but its own page still shows its size.
	const counted = nodes.length === 1 ? nodes : nodes.filter(isReady);
	const total = (resource) => counted.reduce((sum, n) => sum + quantity((n.status.capacity || {})[resource]), 0);

	return h("div", { className: "cards charts" },
		h("article", { className: "card" }, chart({ title: "CPU", points: usagePoints(usage.cpu), format: cores, max: total("cpu") })),
		h("article", { className: "card" }, chart({ title: "Memory", points: usagePoints(usage.memory), format: bytes, max: total("memory"), className: "second" })));
}

export function isReady(node) {
	return (node.status.conditions || []).some((c) => c.type === "Ready" && c.status === "True");
}

function nodesSection(nodes) {
	if (!nodes) return null;
	const lost = nodes.items.filter((n) => !isReady(n));

	return h("article", { className: "card" }, h("header", {}, h("strong", {}, "Nodes"), h("a", { href: "#/list//v1/nodes" }, "all")),
		h("p", { className: "figure" }, `${nodes.items.length - lost.length}`, h("small", {}, ` of ${nodes.items.length} ready`)),
		lost.slice(0, 5).map((n) => h("p", {}, h("a", { className: "bad-text", href: `#/object//v1/nodes/-/${n.metadata.name}` }, n.metadata.name), " is not ready")));
}

function warningsSection(events, all) {
	return card(["Warnings", h("a", { href: "#/list//v1/events" }, "all events")],
		events.length === 0 ? h("p", { className: "dim" }, "None in the last hour.") : eventLines(events.slice(0, 12), all));
}

const row = (...cards) => cards.some(Boolean) && h("div", { className: "cards" }, cards);

// Resolves with a function that draws all that is read from the store, around the section of the masters.
async function loadObjects({ namespace, signal }) {
	const [findings, all, volumes, upgrade, nodes, usage, warnings, changes] = await Promise.all([
		loadFindings(namespace, signal), resources(), loadVolumeCards(signal), optional("/ui/upgrade", signal),
		optional("/api/v1/nodes?resourceVersion=0", signal), optional("/ui/usage", signal), loadEvents(namespace, { type: "Warning" }, signal),
		loadEvents("kube-system", { reason: "LeaderElection", "involvedObject.name": "kube-controller-manager" }, signal)]);
	const hasLostNode = nodes?.items.some((n) => !isReady(n));

	return (masters) => [isUnfinished(upgrade) && upgradeCard(upgrade), findingsCard(findings, namespace, all),
		row(hasLostNode && nodesSection(nodes)), volumes,
		row(!hasLostNode && nodesSection(nodes), !isUnfinished(upgrade) && upgradeCard(upgrade), changes && changesSection(changes)),
		masters, usage && nodes && usageCharts(usage, nodes.items), warnings && warningsSection(warnings, all)];
}

export async function showOverview(page, { signal, space, namespace }) {
	const title = h("h1", {}, "Overview"), body = h("section", { className: "tab" });

	replace(page, h("header", { className: "bar" }, title, space), body);
	for (; !signal.aborted; await pause(5000)) {
		let status = null;

		try {
			status = await loadStatus(signal);
			if (status) title.textContent = status.cluster;
			if (status && !status.ready) throw new Error("Without a leader, the state of pods and nodes is not known.");
			const draw = await loadObjects({ namespace, signal });
			const masters = mastersSection(status), urgent = status && (status.alarms.length > 0 || status.members.some((m) => m.role === "down" || isSuspect(m)));

			update(body, urgent && masters, ...draw(!urgent && masters));
		} catch (e) {
			// An outage replaces the figures, which may be wrong by now, until the masters answer again.
			if (signal.aborted || e.code === 401) throw e;
			update(body, h("p", { className: "bad-text", role: "alert" }, e.message), mastersSection(status));
		}
	}
}
