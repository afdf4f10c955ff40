// SPDX-License-Identifier: Apache-2.0
// One object: summary, YAML, events; for pods also logs and a terminal; scale, restart, cordon and delete.
import { get, patch, request, resources, resourcePath, send } from "./api.js";
import { chart } from "./chart.js";
import { age, bytes, cores, h, quantity, replace } from "./dom.js";
import { showLogs } from "./logs.js";
import { usageCharts } from "./overview.js";
import { showTerminal } from "./terminal.js";

const RESTARTS = { deployments: "apps", daemonsets: "apps", statefulsets: "apps" };

// ---- dialogs ----

// Resolves with the form's values, or null when it was closed.
function ask(title, fields, action, danger) {
	return new Promise((resolve) => {
		const inputs = fields.map(([name, attributes]) => h("label", {}, name, h("input", attributes)));
		const dialog = h("dialog", { onclose: () => {
			resolve(dialog.returnValue === "yes" ? inputs.map((i) => i.querySelector("input").value) : null);
			dialog.remove();
		} }, h("form", { method: "dialog" }, h("h2", {}, title), inputs,
			h("footer", {}, h("button", { value: "no", formNoValidate: true }, "Cancel"), h("button", { value: "yes", className: danger ? "danger" : "primary" }, action))));

		document.body.append(dialog);
		dialog.showModal();
	});
}

// ---- summary ----

function facts(list) {
	return h("dl", {}, list.filter(([, value]) => value && value.length !== 0).map(([name, value]) => [h("dt", {}, name), h("dd", {}, value)]));
}

function labels(values) {
	return Object.entries(values || {}).map(([k, v]) => h("span", { className: "chip" }, v ? `${k}=${v}` : k));
}

function owner(o, all, namespace) {
	const ref = (o.metadata.ownerReferences || []).find((r) => r.controller);
	const kind = ref && all.find((r) => r.kind === ref.kind && (r.group ? `${r.group}/` : "") === ref.apiVersion.slice(0, ref.apiVersion.indexOf("/") + 1));

	return kind && h("a", { href: `#/object/${kind.group}/${kind.version}/${kind.resource}/${kind.namespaced ? namespace : "-"}/${ref.name}` }, `${ref.kind} ${ref.name}`);
}

function conditions(o) {
	const list = (o.status && Array.isArray(o.status.conditions) && o.status.conditions) || [];

	return list.length > 0 && h("article", { className: "card wide" }, h("header", {}, h("strong", {}, "Conditions")),
		h("div", { className: "table" }, h("table", {}, h("tbody", {}, list.map((c) => h("tr", {}, h("td", {}, c.type), h("td", {}, c.status),
			h("td", { className: "dim" }, age(c.lastTransitionTime)), h("td", {}, c.reason, c.message ? `: ${c.message}` : "")))))));
}

function containerState(status) {
	const [name, state] = Object.entries((status && status.state) || {})[0] || ["waiting", {}];

	return h("span", { className: `chip ${name === "running" ? "good" : name === "waiting" ? "warn" : state.exitCode ? "bad" : "dim"}` },
		state.reason || name, state.exitCode ? ` (${state.exitCode})` : "");
}

function containers(pod, usage) {
	const all = [...(pod.spec.initContainers || []), ...pod.spec.containers];
	const states = [...(pod.status.initContainerStatuses || []), ...(pod.status.containerStatuses || [])];

	return h("article", { className: "card wide" }, h("header", {}, h("strong", {}, "Containers")), h("div", { className: "table" }, h("table", {}, h("thead", {}, h("tr", {},
		["Name", "State", "Restarts", "CPU", "Memory", "Image"].map((t) => h("th", {}, t)))), h("tbody", {}, all.map((c) => {
		const s = states.find((x) => x.name === c.name), u = usage && usage.containers.find((x) => x.name === c.name);

		return h("tr", {}, h("td", {}, c.name), h("td", {}, containerState(s)), h("td", {}, s ? s.restartCount : 0),
			h("td", {}, u ? cores(quantity(u.usage.cpu)) : ""), h("td", {}, u ? bytes(quantity(u.usage.memory)) : ""), h("td", { className: "dim" }, c.image));
	})))));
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

async function showSummary(body, { signal, where, path, kind }) {
	const all = await resources();
	const history = podHistory();

	while (!signal.aborted) {
		const o = await get(path, { signal }), m = o.metadata;
		const isPod = kind.kind === "Pod" && !kind.group, isNode = kind.kind === "Node" && !kind.group;
		const extra = isPod ? `/apis/metrics.k8s.io/v1beta1/namespaces/${where.namespace}/pods/${where.name}` : isNode ? `/ui/usage?node=${encodeURIComponent(where.name)}` : null;
		const usage = extra && await get(extra, { signal }).catch(() => null);

		if (signal.aborted) return;
		replace(body, h("article", { className: "card wide" }, facts([
			["Namespace", m.namespace], ["Created", `${age(m.creationTimestamp)} ago`], ["Controlled by", owner(o, all, m.namespace)],
			["Status", o.status && (o.status.reason || o.status.phase)], ["Being deleted", m.deletionTimestamp && `for ${age(m.deletionTimestamp)}`],
			["Node", isPod && o.spec.nodeName && h("a", { href: `#/object//v1/nodes/-/${o.spec.nodeName}` }, o.spec.nodeName)],
			["Address", isPod ? o.status.podIP : isNode ? (o.status.addresses || []).map((a) => a.address).join(", ") : o.spec && o.spec.clusterIP],
			["Replicas", o.spec && o.spec.replicas != null && `${(o.status && o.status.readyReplicas) || 0} of ${o.spec.replicas} ready`],
			["System", isNode && `${o.status.nodeInfo.osImage}, kernel ${o.status.nodeInfo.kernelVersion}`],
			["Scheduling", isNode && o.spec.unschedulable && "disabled (cordoned)"],
			["Labels", labels(m.labels)]])),
		isPod && usage && history(usage), isNode && usage && usageCharts(usage, [o]),
		isPod && containers(o, usage), conditions(o),
		isNode && h("p", {}, h("a", { href: `#/list//v1/pods?fields=spec.nodeName%3D${where.name}` }, "Pods on this node")),
		o.spec && o.spec.selector && o.spec.selector.matchLabels && h("p", {}, h("a", {
			href: `#/list//v1/pods?namespace=${m.namespace}&selector=${encodeURIComponent(Object.entries(o.spec.selector.matchLabels).map(([k, v]) => `${k}=${v}`).join(","))}`,
		}, "Its pods")));
		await new Promise((resolve) => setTimeout(resolve, 5000));
	}
}

// ---- YAML ----

// Without metadata.managedFields; the masters keep them when an update has none.
function withoutManagedFields(text) {
	return text.replace(/^  managedFields:\n(?:  - .*\n|   .*\n)*/m, "");
}

async function showYaml(body, { signal, path, kind }) {
	const accept = { Accept: "application/yaml" };
	const text = h("textarea", { className: "yaml", spellcheck: false, ariaLabel: "YAML" });
	const message = h("p", { role: "status" });
	const apply = h("button", { className: "primary", disabled: true, title: "Ctrl+S" }, "Apply");
	const load = async () => {
		text.value = withoutManagedFields(await (await request(path, { headers: accept, signal })).text());
		apply.disabled = true;
	};
	const save = async () => {
		apply.disabled = true;
		try {
			await send("PUT", path, text.value, "application/yaml");
			await load();
			message.className = "";
			message.textContent = "Applied.";
		} catch (e) {
			message.className = "bad-text";
			message.textContent = e.reason === "Conflict" ? "Somebody else has changed the object. Reload it, then repeat your change." : e.message;
			apply.disabled = false;
		}
	};

	text.addEventListener("input", () => { apply.disabled = false; message.textContent = ""; });
	text.addEventListener("keydown", (event) => {
		if ((event.ctrlKey || event.metaKey) && event.key === "s") {
			event.preventDefault();
			if (!apply.disabled) save();
		}
	});
	apply.addEventListener("click", save);
	replace(body, h("div", { className: "bar" }, kind.verbs.includes("update") && apply, h("button", { onclick: () => load().catch((e) => { message.textContent = e.message; }) }, "Reload"), message), text);
	await load();
}

// ---- events ----

async function showEvents(body, { signal, where, kind }) {
	const space = where.namespace || "default";
	const selector = encodeURIComponent(`involvedObject.name=${where.name},involvedObject.kind=${kind.kind}`);

	while (!signal.aborted) {
		const list = await get(`/api/v1/namespaces/${space}/events?fieldSelector=${selector}`, { signal });
		const time = (e) => e.lastTimestamp || e.eventTime || e.metadata.creationTimestamp;

		list.items.sort((a, b) => Date.parse(time(b)) - Date.parse(time(a)));
		replace(body, list.items.length === 0 ? h("p", { className: "dim empty" }, "No events in the last hour.") :
			h("ul", { className: "lines card" }, list.items.map((e) => h("li", {}, h("time", { dateTime: time(e) }, age(time(e))),
				h("b", { className: e.type === "Warning" ? "bad-text" : "" }, e.reason), ` ${e.message}`, e.count > 1 && h("span", { className: "dim" }, ` (${e.count} times)`)))));
		await new Promise((resolve) => setTimeout(resolve, 5000));
	}
}

// ---- the page ----

function actions({ where, path, kind }, object, reload, fail) {
	const buttons = [];
	const add = (name, run, className) => buttons.push(h("button", { className, onclick: () => run().catch(fail) }, name));

	if (kind.scalable && object.spec && object.spec.replicas != null) add("Scale", async () => {
		const answer = await ask(`Scale ${where.name}`, [["Replicas", { type: "number", min: 0, required: true, value: object.spec.replicas }]], "Scale");

		if (answer) await patch(`${path}/scale`, { spec: { replicas: Number(answer[0]) } });
		if (answer) reload();
	});
	if (RESTARTS[kind.resource] === kind.group) add("Restart", async () => {
		if (!await ask(`Restart all pods of ${where.name}?`, [], "Restart")) return;
		await patch(path, { spec: { template: { metadata: { annotations: { "kubectl.kubernetes.io/restartedAt": new Date().toISOString() } } } } });
		reload();
	});
	if (kind.kind === "Node" && !kind.group) add(object.spec.unschedulable ? "Uncordon" : "Cordon", async () => {
		await patch(path, { spec: { unschedulable: object.spec.unschedulable ? null : true } });
		reload();
	});
	if (kind.verbs.includes("delete")) add("Delete", async () => {
		if (!await ask(`Delete ${kind.kind} ${where.name}?`, [], "Delete", true)) return;
		await send("DELETE", path, JSON.stringify({ kind: "DeleteOptions", apiVersion: "v1", propagationPolicy: "Background" }));
		location.hash = `#/list/${where.group}/${where.version}/${where.resource}`;
	}, "danger");
	return buttons;
}

export async function showObject(page, { signal, parts, reload }) {
	const [group, version, resource, space, name, tab = "summary"] = parts;
	const where = { group, version, resource, name, namespace: space === "-" ? "" : space };
	const kind = (await resources()).find((r) => r.group === group && r.resource === resource);

	if (!kind) throw new Error(`There is no resource ${resource} in ${group || "the core group"}.`);
	const path = resourcePath(where), object = await get(path, { signal });
	const tabs = { summary: ["Summary", showSummary], yaml: ["YAML", showYaml], events: ["Events", showEvents] };
	const problem = h("p", { className: "bad-text", role: "status" }), body = h("section", { className: "tab" });

	if (kind.kind === "Pod" && !kind.group) Object.assign(tabs, { logs: ["Logs", showLogs], terminal: ["Terminal", showTerminal] });
	const base = `#/object/${[group, version, resource, space, encodeURIComponent(name)].join("/")}`;
	const context = { signal, where, path, kind, object };

	replace(page,
		h("header", { className: "bar" }, h("h1", {}, h("a", { className: "dim", href: `#/list/${group}/${version}/${resource}` }, kind.kind), " ", name),
			h("div", { className: "buttons" }, actions(context, object, reload, (e) => { problem.textContent = e.message; }))),
		h("nav", { className: "tabs", ariaLabel: "Parts" }, Object.entries(tabs).map(([id, [title]]) =>
			h("a", { href: `${base}/${id}`, ariaCurrent: id === tab ? "page" : null }, title))),
		problem, body);
	await (tabs[tab] || tabs.summary)[1](body, context);
}
