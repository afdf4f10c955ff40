// SPDX-License-Identifier: Apache-2.0
// One object: its tabs (summary, YAML, events, logs, terminal, history) and actions (scale, restart, run, cordon, drain, delete), as far as the user may use them.
import { can, canAll } from "./access.js";
import { findResource, get, patch, pause, resourcePath, send } from "./api.js";
import { h, loading, replace, update } from "./dom.js";
import { askDrain } from "./drain.js";
import { showYaml } from "./edit.js";
import { eventLines } from "./events.js";
import { JOBS, listAddress, objectAddress, PODS, podSelector } from "./links.js";
import { showLogs } from "./logs.js";
import { eventsOf, showSummary } from "./summary.js";
import { showTerminal } from "./terminal.js";
import { showChanges } from "./timeline.js";

const RESTARTS = { deployments: "apps", daemonsets: "apps", statefulsets: "apps" };

const hasHistory = ({ kind }) => !["Lease", "Event"].includes(kind);

// ---- dialogs ----

// Resolves with the form's values, or null when it was closed. Only the action submits the form, so Enter in a field runs it.
function ask(title, fields, action, danger) {
	return new Promise((resolve) => {
		const inputs = fields.map(([name, attributes]) => h("label", {}, name, h("input", attributes)));
		const dialog = h("dialog", { ariaLabel: title, onclose: () => {
			resolve(dialog.returnValue === "yes" ? inputs.map((i) => i.querySelector("input").value) : null);
			dialog.remove();
		} }, h("form", { method: "dialog" }, h("h2", {}, title), inputs,
			h("footer", {}, h("button", { type: "button", onclick: () => dialog.close() }, "Cancel"), h("button", { value: "yes", className: danger ? "danger" : "primary" }, action))));

		document.body.append(dialog);
		dialog.showModal();
		dialog.querySelector("input")?.select();
	});
}

// ---- the page ----

async function showEvents(body, context) {
	while (!context.signal.aborted) {
		const events = await eventsOf(context);

		update(body, events?.length ? h("article", { className: "card" }, eventLines(events)) : h("p", { className: "dim empty" }, "No events in the last hour."));
		await pause(5000);
	}
}

// As `kubectl create job --from`. Without blockOwnerDeletion, which would need a right for cronjobs/finalizers.
function jobFrom({ apiVersion, kind, metadata: { name, uid }, spec: { jobTemplate: { metadata, spec } } }) {
	return { apiVersion, kind: "Job", spec, metadata: { generateName: `${name}-manual-`, labels: metadata?.labels,
		annotations: { "cronjob.kubernetes.io/instantiate": "manual", ...metadata?.annotations }, ownerReferences: [{ apiVersion, kind, name, uid, controller: true }] } };
}

async function actions({ signal, where, path, kind, object }, reload, fail) {
	const buttons = [], jobs = { ...JOBS, namespace: where.namespace };
	const add = (name, allowed, run, className) => buttons.push(allowed.then((yes) => yes && h("button", { className, onclick: () => run().catch(fail) }, name)));

	if (kind.scalable) add("Scale", can("patch", where, "scale"), async () => {
		const { spec } = await get(`${path}/scale`);
		const answer = await ask(`Scale ${where.name}`, [["Replicas", { type: "number", min: 0, required: true, value: spec.replicas || 0 }]], "Scale");

		if (!answer) return;
		await patch(`${path}/scale`, { spec: { replicas: Number(answer[0]) } });
		reload();
	});
	if (RESTARTS[kind.resource] === kind.group) add("Restart", can("patch", where), async () => {
		if (!await ask(`Restart all pods of ${where.name}?`, [], "Restart")) return;
		await patch(path, { spec: { template: { metadata: { annotations: { "kubectl.kubernetes.io/restartedAt": new Date().toISOString() } } } } });
		reload();
	});
	if (kind.kind === "Node" && !kind.group) add(object.spec.unschedulable ? "Uncordon" : "Cordon", can("patch", where), async () => {
		await patch(path, { spec: { unschedulable: object.spec.unschedulable ? null : true } });
		reload();
	});
	if (kind.kind === "Node" && !kind.group) add("Drain", canAll(["patch", where], ["list", PODS], ["create", PODS, "eviction"]), async () => {
		await askDrain(where.name, signal);
		if (!signal.aborted) reload();
	});
	if (kind.kind === "CronJob" && kind.group === "batch") add("Run now", can("create", jobs), async () => {
		if (!await ask(`Create a Job from ${where.name} now?`, [], "Run")) return;
		const { metadata } = await send("POST", resourcePath(jobs), JSON.stringify(jobFrom(await get(path))));

		location.hash = objectAddress(JOBS, metadata.namespace, metadata.name);
	});
	if (kind.verbs.includes("delete")) add("Delete", can("delete", where), async () => {
		if (!await ask(`Delete ${kind.kind} ${where.name}?`, [], "Delete", true)) return;
		// The UID: not another object that has got this name since the page was shown.
		await send("DELETE", path, JSON.stringify({ kind: "DeleteOptions", apiVersion: "v1", propagationPolicy: "Background", preconditions: { uid: object.metadata.uid } }));
		location.hash = listAddress(where);
	}, "danger");
	return Promise.all(buttons);
}

async function tabsOf({ where, kind, object }) {
	const isPod = kind.kind === "Pod" && !kind.group, pods = isPod ? where : { ...PODS, namespace: where.namespace };
	const [events, logs, terminal] = await Promise.all([can("list", { resource: "events", namespace: where.namespace || "default" }),
		(isPod || podSelector(object)) && can("get", pods, "log"), isPod && can("create", pods, "exec")]);

	return [["summary", "Summary", showSummary], ["yaml", "YAML", showYaml], events && ["events", "Events", showEvents], logs && ["logs", "Logs", showLogs],
		terminal && ["terminal", "Terminal", showTerminal], hasHistory(kind) && ["history", "History", showChanges]].filter(Boolean);
}

// The history may still have an object that was deleted.
async function showAbsent(page, { signal, where, kind }) {
	const body = h("section", { className: "tab" });

	replace(page, h("header", { className: "bar" }, h("h1", {}, h("a", { className: "dim", href: listAddress(where) }, kind.kind), " ", where.name)),
		h("p", { role: "status" }, `This ${kind.kind} was not found.`, kind.kind === "Pod" && " The logs of a pod are deleted with it."), body);
	if (hasHistory(kind)) await showChanges(body, { signal, where });
}

export async function showObject(page, { signal, parts, reload }) {
	const [group, version, resource, space, name, wanted] = parts;
	const where = { group, version, resource, name, namespace: space === "-" ? "" : space };
	const kind = await findResource(group, resource), path = resourcePath(where);
	const object = await get(path, { signal }).catch((e) => { if (e.code !== 404) throw e; });
	const context = { signal, where, path, kind, object };

	if (!object) return signal.aborted ? undefined : showAbsent(page, context);
	const problem = h("p", { className: "bad-text", role: "status" });
	const body = h("section", { className: "tab" }, loading());
	const [tabs, buttons] = await Promise.all([tabsOf(context), actions(context, reload, (e) => { problem.textContent = e.message; })]);
	const [current, , show] = tabs.find(([id]) => id === wanted) || tabs[0];

	if (signal.aborted) return;
	replace(page,
		h("header", { className: "bar" }, h("h1", {}, h("a", { className: "dim", href: listAddress(where) }, kind.kind), " ", name), h("div", { className: "buttons" }, buttons)),
		h("nav", { className: "tabs", ariaLabel: "Parts" }, tabs.map(([id, title]) =>
			h("a", { href: `${objectAddress(where, where.namespace, name)}/${id}`, ariaCurrent: id === current ? "page" : null }, title))),
		problem, body);
	await show(body, context);
}
