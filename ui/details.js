// SPDX-License-Identifier: Apache-2.0
// The cards of a summary that only some kinds have. Each function gets the object and { signal, usage, revealed, redraw }.
import { cellsOf, optional, resourcePath, TABLE } from "./api.js";
import { nodeCapacity } from "./capacity.js";
import { age, bytes, card, cores, h, quantity, table } from "./dom.js";
import { listAddress, NODES, objectLink, PODS, podSelector, SERVICES } from "./links.js";
import { statusCell } from "./status.js";

const ROWS_MAX = 50, TEXT_MAX = 20000;

// ---- pods ----

function ending({ reason, exitCode, finishedAt, message }) {
	return `${reason || "Ended"}, exit code ${exitCode}${finishedAt ? `, ${age(finishedAt)} ago` : ""}${message ? `: ${message}` : ""}`;
}

function containerState({ state = {}, lastState = {}, ready }, isInit, isDoubtful) {
	const { running, terminated, waiting = {} } = state;
	const starting = !waiting.reason || waiting.reason === "ContainerCreating" || waiting.reason === "PodInitializing";
	const [tone, name, text] = running && isDoubtful ? ["warn", "running at the last report"] :
		running ? (ready || isInit ? ["good", "running"] : ["warn", "running, not ready"]) :
		terminated ? [terminated.exitCode ? "bad" : "dim", "terminated", ending(terminated)] : [starting ? "warn" : "bad", waiting.reason || "waiting", waiting.message];

	return [h("span", { className: `chip ${tone}` }, name), text && h("p", {}, text),
		lastState.terminated && h("p", { className: lastState.terminated.exitCode ? "bad-text" : "dim" }, `Last run: ${ending(lastState.terminated)}`)];
}

function containers({ spec, status }, { usage }) {
	const init = spec.initContainers || [];
	const has = (type) => (status.conditions || []).some((c) => c.type === type && c.status === "True");
	const states = [...(status.initContainerStatuses || []), ...(status.containerStatuses || []), ...(status.ephemeralContainerStatuses || [])];

	return card("Containers", table(["Name", "State", "Restarts", "CPU", "Memory", "Image"], [...init, ...spec.containers, ...(spec.ephemeralContainers || [])].map((c) => {
		const s = states.find((x) => x.name === c.name) || {}, u = usage?.containers.find((x) => x.name === c.name);

		return [[c.name, init.includes(c) && h("span", { className: "dim" }, " (init)")], h("div", { className: "wrap" }, containerState(s, init.includes(c), has("ContainersReady") && !has("Ready"))), s.restartCount || 0,
			u && cores(quantity(u.usage.cpu)), u && bytes(quantity(u.usage.memory)), c.image];
	})));
}

async function podsCard(namespace, labelSelector, signal) {
	const list = await optional(`${resourcePath({ ...PODS, namespace })}?${new URLSearchParams({ limit: ROWS_MAX, labelSelector, includeObject: "Object" })}`, signal, { Accept: TABLE });
	const names = ["Ready", "Status", "Restarts", "Node"];

	return list && card(["Pods", h("a", { href: listAddress(PODS, { namespace, selector: labelSelector }) }, "as a list")], table(["Name", ...names], (list.rows || []).map((row) => {
		const cells = cellsOf(list.columnDefinitions, row);

		return [objectLink(PODS, namespace, cells.Name), ...names.map((n) => statusCell(n, cells, true))];
	})), list.metadata.continue && h("p", { className: "dim" }, `Only the first ${ROWS_MAX} are shown.`));
}

// ---- ConfigMaps and Secrets ----

function dataText(text) {
	return h("pre", { className: "data", tabIndex: 0 },
		text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX)}\n(the rest is in the YAML)` : text);
}

function decoded(base64) {
	const data = Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));

	try {
		return dataText(new TextDecoder("utf-8", { fatal: true }).decode(data));
	} catch {
		return h("span", { className: "dim" }, `${bytes(data.length)} of binary data`);
	}
}

function dataCard(entries) {
	return card("Data", entries.length === 0 ? h("p", { className: "dim" }, "None.") : h("dl", {}, entries.map(([key, value]) => [h("dt", {}, key), h("dd", {}, value)])));
}

function configMapData({ data, binaryData }) {
	return dataCard([...Object.entries(data || {}).map(([key, text]) => [key, dataText(text)]), ...Object.entries(binaryData || {}).map(([key, value]) => [key, decoded(value)])]);
}

function secretData({ data }, { revealed, redraw }) {
	return dataCard(Object.entries(data || {}).map(([key, value]) => [key, [revealed.has(key) && decoded(value || ""), h("button", { onclick: () => {
		if (!revealed.delete(key)) revealed.add(key);
		redraw();
	} }, revealed.has(key) ? "Hide" : "Show")]]));
}

// ---- network ----

function serviceLink(namespace, name, port) {
	return objectLink(SERVICES, namespace, name, port ? `${name}:${port}` : name);
}

function ingressRules({ metadata, spec }) {
	const backend = ({ service, resource }) => (service ? serviceLink(metadata.namespace, service.name, service.port.name || service.port.number) : `${resource.kind} ${resource.name}`);
	const secret = (host) => (spec.tls || []).find((t) => !t.hosts || t.hosts.some((name) => name === host || name === host?.replace(/^[^.]+/, "*")))?.secretName;

	return card("Rules", table(["Host", "Path", "Backend", "Certificate"], [
		...(spec.rules || []).flatMap(({ host, http }) => (http?.paths || []).map((p) => [host || "*", `${p.path || "/"} (${p.pathType})`, backend(p.backend), secret(host)])),
		...(spec.defaultBackend ? [["*", "all others", backend(spec.defaultBackend), ""]] : [])]));
}

function routeRules({ metadata, spec }) {
	const match = ({ method, path, headers = [], queryParams = [] }) =>
		[method, path && `${path.value} (${path.type})`, ...headers.map((x) => `${x.name}: ${x.value}`), ...queryParams.map((x) => `?${x.name}=${x.value}`)].filter(Boolean).join(" ");
	const backend = (b, _, all) => [(b.kind || "Service") === "Service" ? serviceLink(b.namespace || metadata.namespace, b.name, b.port) : `${b.kind} ${b.name}`,
		all.length > 1 && ` (weight ${b.weight ?? 1})`];
	const lines = (list) => list.map((line) => h("div", {}, line));

	return card("Rules", h("p", { className: "dim" }, `Parents: ${(spec.parentRefs || []).map((p) => p.name).join(", ") || "none"}`), table(["Matches", "Filters", "Backends"],
		(spec.rules || []).map(({ matches = [], filters = [], backendRefs = [] }) => [lines(matches.map(match)), lines(filters.map((f) => f.type)), lines(backendRefs.map(backend))])));
}

async function serviceEndpoints({ metadata: { namespace, name }, spec }, { signal }) {
	const slices = spec.type !== "ExternalName" && await optional(`${resourcePath({ group: "discovery.k8s.io", version: "v1", resource: "endpointslices", namespace })}?${
		new URLSearchParams({ labelSelector: `kubernetes.io/service-name=${name}` })}`, signal);
	const endpoints = slices && slices.items.flatMap((s) => s.endpoints || []);
	const state = ({ ready = true, terminating } = {}) => h("span", { className: `chip ${ready ? "good" : "warn"}` }, ready ? "ready" : terminating ? "terminating" : "not ready");

	return [spec.ports && card("Ports", table(["Port", "Name", "Target port", "Node port"], spec.ports.map((p) => [`${p.port}/${p.protocol}`, p.name, p.targetPort, p.nodePort]))),
		endpoints && card("Endpoints", table(["Address", "State", "Pod", "Node"], endpoints.slice(0, ROWS_MAX).map((e) => [e.addresses.join(", "), state(e.conditions),
			e.targetRef?.kind === "Pod" && objectLink(PODS, namespace, e.targetRef.name), e.nodeName && objectLink(NODES, "", e.nodeName)])),
		endpoints.length > ROWS_MAX && h("p", { className: "dim" }, `Only ${ROWS_MAX} of ${endpoints.length} are shown.`))];
}

// ---- roles ----

const RBAC = "rbac.authorization.k8s.io";

function roleRules({ rules, aggregationRule }) {
	const words = (list) => h("div", { className: "words" }, (list || []).join(", "));

	return card("Rules", aggregationRule && h("p", { className: "dim" }, "Aggregated from other ClusterRoles."),
		table(["API groups", "Resources or URLs", "Names", "Verbs"], (rules || []).map((r) =>
			[r.apiGroups?.map((group) => group || "core"), r.resources || r.nonResourceURLs, r.resourceNames || (r.resources && ["(all)"]), r.verbs].map(words))));
}

function bindingSubjects({ metadata, roleRef: { kind, name }, subjects }) {
	const role = objectLink({ group: RBAC, version: "v1", resource: `${kind.toLowerCase()}s` }, kind === "Role" && metadata.namespace, name, `Rules of ${kind} ${name}`);

	return card(["Subjects", role], table(["Kind", "Name", "Namespace"], (subjects || []).map((s) => [s.kind, s.name, s.namespace])));
}

const BY_RESOURCE = {
	"/pods": containers,
	"/configmaps": configMapData,
	"/secrets": secretData,
	"/services": serviceEndpoints,
	"/nodes": nodeCapacity,
	[`${RBAC}/roles`]: roleRules,
	[`${RBAC}/clusterroles`]: roleRules,
	[`${RBAC}/rolebindings`]: bindingSubjects,
	[`${RBAC}/clusterrolebindings`]: bindingSubjects,
	"networking.k8s.io/ingresses": ingressRules,
	"gateway.networking.k8s.io/httproutes": routeRules,
};

export async function details({ group, resource }, object, context) {
	const selector = podSelector(object);

	return selector ? podsCard(object.metadata.namespace, selector, context.signal) : BY_RESOURCE[`${group}/${resource}`]?.(object, context);
}
