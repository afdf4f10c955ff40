// SPDX-License-Identifier: Apache-2.0
// Requests to the masters. Every request begins at the master that answered last; one that cannot be reached is
// replaced by another one, so the page continues after a failover.
import { parseYaml } from "./yaml.js";

let token = sessionStorage.getItem("token") || "";
let masters = [location.origin], connected = true;
const listeners = new Set();
const connections = new Map(); // By origin: the AbortController of all requests to that master.
const silent = new Set(); // The origins whose last probe has timed out.

const PROBE_PERIOD_MS = 3000, PROBE_TIMEOUT_MS = 6000, PROBE_REFUSED_MS = 60000;

export class ApiError extends Error {
	constructor(code, status) {
		super(status.message || `HTTP status ${code}`);
		this.code = code;
		this.reason = status.reason || "";
	}
}

export const isTemporary = (e) => e.code === 429 || e.code >= 500;

export function setToken(value) {
	token = value.trim();
	if (token) sessionStorage.setItem("token", token);
	else sessionStorage.removeItem("token");
}

export function hasToken() {
	return token !== "";
}

// All masters by their origins ("https://10.0.0.1:6443"), as the status reports them.
export function setMasters(origins) {
	masters = [...new Set([...masters.filter((m, i) => i === 0 || origins.includes(m)), location.origin, ...origins])];
}

// Not every user may read the status, but the page's security policy also names the masters. Only they have WebSockets.
export async function findMasters() {
	const policy = (await fetch("/ui/", { cache: "no-store" })).headers.get("Content-Security-Policy");

	setMasters([...policy.matchAll(/ wss(:[^\s;,]+)/g)].map(([, rest]) => `https${rest}`));
}

export function currentMaster() {
	return masters[0];
}

// Calls f(reachable) when the masters stop or start to answer.
export function onConnection(f) {
	listeners.add(f);
}

function report(reachable) {
	connected = reachable;
	listeners.forEach((f) => f(reachable));
}

export const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

async function fetchFrom(origin, path, options) {
	const headers = { ...options.headers };

	if (token) headers.Authorization = `Bearer ${token}`;
	if (!connections.has(origin)) connections.set(origin, new AbortController());
	const signal = AbortSignal.any([connections.get(origin).signal, options.signal].filter(Boolean));

	return fetch(origin + path, { ...options, headers, signal, cache: "no-store", credentials: "include" });
}

// Only a read moves on to another master, and a page with an editor sends none.
const failOver = () => get("/api").catch(() => {});

// Requests to a master that is frozen or cut off do not fail, so the page would go on showing old data. This ends them.
// A busy master is not mistaken for such a one, because it serves its files without waiting for the store.
async function probe(origin) {
	const error = await fetch(`${origin}/ui/icon.svg`, { mode: "no-cors", cache: "no-store", signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) }).then(() => null, (e) => e);

	if (error?.name !== "TimeoutError") {
		silent.delete(origin);
		if (origin === masters[0] && (error || !connected)) await failOver();
		// The browser may not trust this master's certificate, and the master logs each such attempt.
		if (error && !connections.has(origin)) await pause(PROBE_REFUSED_MS);
		return;
	}
	silent.add(origin);
	if (origin === masters[0]) report(false);
	if (masters.includes(origin)) masters = [...masters.filter((m) => m !== origin), origin];
	connections.get(origin)?.abort();
	connections.delete(origin);
}

export function probeMasters() {
	const busy = new Set();

	setInterval(() => masters.filter((origin) => !document.hidden && !busy.has(origin)).forEach((origin) => {
		busy.add(origin);
		probe(origin).finally(() => busy.delete(origin));
	}), PROBE_PERIOD_MS);
}

export const isSilent = (origin) => silent.has(origin);

// A refusal has the format that was asked for.
async function readStatus(answer) {
	if (!answer.headers.get("Content-Type")?.includes("yaml")) return answer.json();
	return Object.fromEntries(parseYaml(await answer.text()));
}

// A read is repeated at other masters for 10 seconds. A write is sent once: its result is unknown when the connection breaks.
export async function request(path, options = {}) {
	const reads = !options.method || options.method === "GET" || options.reads;
	const end = Date.now() + 10000;

	for (let wait = 50; ; wait = Math.min(wait * 2, 1000)) {
		for (const origin of [...masters]) {
			let answer;

			try {
				answer = await fetchFrom(origin, path, options);
			} catch (e) {
				if (options.signal && options.signal.aborted) throw e;
				if (reads) continue;
				await failOver();
				throw new Error("The master did not answer. Check whether the change was made before you repeat it.");
			}
			if (answer.status === 503 && reads && Date.now() < end && !options.once) continue;
			masters = [origin, ...masters.filter((m) => m !== origin)];
			report(true);
			if (!answer.ok) throw new ApiError(answer.status, await readStatus(answer).catch(() => ({})));
			return answer;
		}
		if (Date.now() > end) {
			report(false);
			throw new ApiError(503, { message: "No master answers." });
		}
		await pause(wait);
	}
}

export async function get(path, options) {
	return (await request(path, { headers: { Accept: "application/json" }, ...options })).json();
}

// Resolves with null where the user has no access or the object does not exist, so that the rest of a page still shows.
export async function optional(path, signal, headers) {
	try {
		return await get(path, { signal, headers: { Accept: "application/json", ...headers } });
	} catch (e) {
		if (e.code === 403 || e.code === 404) return null;
		throw e;
	}
}

// Resolves with the status of a review: a POST that stores nothing, and so can be repeated.
export async function review(group, kind, spec) {
	const headers = { Accept: "application/json", "Content-Type": "application/json" };
	const body = JSON.stringify({ apiVersion: `${group}/v1`, kind, spec });

	return (await get(`/apis/${group}/v1/${kind.toLowerCase()}s`, { method: "POST", reads: true, headers, body })).status;
}

// An unknown or repeated field is refused, as by kubectl: dropped silently, "replica: 3" would set replicas to their default.
export async function send(method, path, body, type = "application/json") {
	const answer = await request(method === "DELETE" ? path : `${path}?fieldValidation=Strict`, { method, headers: { Accept: "application/json", "Content-Type": type }, body });

	return answer.json();
}

export function patch(path, change) {
	return send("PATCH", path, JSON.stringify(change), "application/merge-patch+json");
}

// Calls on_line for each line of a response until the signal aborts or the server ends it.
export async function readLines(path, options, onLine) {
	const reader = (await request(path, options)).body.pipeThrough(new TextDecoderStream()).getReader();
	let rest = "";

	for (;;) {
		const { done, value } = await reader.read();

		if (done) break;
		const lines = (rest + value).split("\n");

		rest = lines.pop();
		lines.forEach(onLine);
	}
	if (rest) onLine(rest);
}

export const TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io,application/json";

// Lists and then watches until the signal aborts: on_list(list), then on_event(type, object) for each change. It lists again
// when the watch cannot continue.
export async function follow(path, { accept = "application/json", query = "", signal, limit = 500 }, onList, onEvent, onError) {
	const headers = { Accept: accept };

	while (!signal.aborted) {
		try {
			const list = await get(`${path}?limit=${limit}${query}`, { headers, signal });
			let version = list.metadata.resourceVersion;

			onList(list);
			while (version && !signal.aborted) {
				await readLines(`${path}?watch=1&allowWatchBookmarks=true&timeoutSeconds=300&resourceVersion=${version}${query}`,
					{ headers, signal }, (line) => {
						const event = JSON.parse(line);
						const row = event.object.rows && event.object.rows[0];
						const meta = (row ? row.object : event.object).metadata || {};

						if (event.type === "ERROR") version = "";
						else version = meta.resourceVersion || version;
						if (event.type !== "BOOKMARK" && event.type !== "ERROR") onEvent(event.type, event.object);
					}).catch((e) => {
					if (signal.aborted || e instanceof ApiError) throw e;
				});
			}
		} catch (e) {
			if (signal.aborted) return;
			onError(e);
			if (e instanceof ApiError && e.code !== 410 && !isTemporary(e)) return;
			await pause(2000);
		}
	}
}

export const rowKey = ({ object }) => `${object.metadata.namespace || ""}/${object.metadata.name}`;

// A row of a Table by the names of its columns. The columns of a pod show what its node reported last, even if the node is
// dead. So rows of pods are requested with their objects, and `unready` says whether the condition Ready is false.
export function cellsOf(columns, row) {
	const unready = row.object?.kind === "Pod" && row.object.status?.conditions?.some((c) => c.type === "Ready" && ["False", "Unknown"].includes(c.status));

	return { ...Object.fromEntries(columns.map((c, i) => [c.name, row.cells[i]])), unready };
}

// Follows the first 5,000 objects as a Table: on_change({ columns, rows, more }), where rows is a Map and each has its cells also as `named`.
export function followTable(path, options, onChange, onError) {
	let data;
	const trim = (object) => (["Pod", "Deployment"].includes(object.kind) ? { metadata: object.metadata } : object);
	const set = (row) => data.rows.set(rowKey(row), { ...row, object: trim(row.object), named: cellsOf(data.columns, row) });

	return follow(path, { ...options, accept: TABLE, limit: 5000 }, (list) => {
		data = { columns: list.columnDefinitions, rows: new Map(), more: !!list.metadata.continue };
		(list.rows || []).forEach(set);
		onChange(data);
	}, (type, table) => {
		(table.rows || []).forEach((row) => (type === "DELETED" ? data.rows.delete(rowKey(row)) : set(row)));
		onChange(data);
	}, onError);
}

// A WebSocket cannot have an Authorization header, so the token is one of its subprotocols, as Kubernetes defines it.
export function openSocket(path, protocol) {
	const protocols = [protocol];

	if (token) protocols.push("base64url.bearer.authorization.k8s.io." + btoa(token).replaceAll("+", "-").replaceAll("/", "_").replace(/=+$/, ""));
	return new WebSocket(masters[0].replace(/^http/, "ws") + path, protocols);
}

// ---- paths ----

export function resourcePath({ group, version, resource, namespace, name }) {
	return (group ? `/apis/${group}/${version}` : `/api/${version}`) + (namespace ? `/namespaces/${encodeURIComponent(namespace)}` : "") +
		`/${resource}` + (name ? `/${encodeURIComponent(name)}` : "");
}

let discovery;

// All resources: { group, version, resource, kind, namespaced, verbs }, the preferred version of each.
export function resources({ fresh } = {}) {
	const accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json";

	if (fresh) discovery = undefined;
	discovery ||= Promise.all(["/api", "/apis"].map((path) => get(path, { headers: { Accept: accept } }))).then((documents) =>
		documents.flatMap((d) => d.items).flatMap((g) => {
			const seen = new Set();

			return g.versions.flatMap((v) => (v.resources || []).filter((r) => !seen.has(r.resource) && seen.add(r.resource)).map((r) => ({
				group: g.metadata.name || "", version: v.version, resource: r.resource, kind: r.responseKind?.kind,
				namespaced: r.scope === "Namespaced", verbs: r.verbs || [],
				scalable: (r.subresources || []).some((s) => s.subresource === "scale"),
				hasStatus: (r.subresources || []).some((s) => s.subresource === "status"),
			})));
		}));
	discovery.catch(() => { discovery = undefined; });
	return discovery;
}

// Asks the masters again before it gives up: the resource may have been defined since the page was loaded.
export async function findResource(group, resource) {
	const matches = (r) => r.group === group && r.resource === resource;
	const found = (await resources()).find(matches) || (await resources({ fresh: true })).find(matches);

	if (!found) throw new Error(`There is no resource ${resource} in ${group || "the core group"}.`);
	return found;
}
