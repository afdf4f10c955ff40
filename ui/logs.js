// SPDX-License-Identifier: Apache-2.0
// The log of a container, followed: of one pod, or of the pods of a workload.
import { follow, pause, readLines, request, resourcePath } from "./api.js";
import { h, replace } from "./dom.js";
import { PODS, podSelector } from "./links.js";
import { styledText } from "./screen.js";

const LINES_MAX = 5000, PODS_MAX = 20, DOWNLOAD_BYTES_MAX = 50 << 20;
const NO_PODS = "There are no pods. The logs of a pod are deleted with it.";

// The init container that holds up the pod, else one that fails, else kubectl's choice.
function firstContainer({ metadata, status }) {
	const failed = (s) => !s.ready && (s.state?.terminated || s.lastState?.terminated)?.exitCode;
	const init = (status?.initContainerStatuses || []).find((s) => failed(s) || (status.phase === "Pending" && !s.ready && !s.started));

	return (init || (status?.containerStatuses || []).find(failed))?.name || metadata?.annotations?.["kubectl.kubernetes.io/default-container"];
}

// For a pod or a pod template.
export function containerChoice(pod, onchange) {
	const names = [...pod.spec.containers, ...(pod.spec.initContainers || []), ...(pod.spec.ephemeralContainers || [])].map((c) => c.name);
	const first = firstContainer(pod);

	return h("label", {}, "Container ", h("select", { onchange }, names.map((n) => h("option", { selected: n === first }, n))));
}

// A line as the node writes it with timestamps=true; `ns` is null for other text.
function parseLine(line) {
	const found = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[-+]\d\d:\d\d) /.exec(line);

	if (!found) return { ns: null, text: line };
	const second = found[1] + found[3];

	return { second, time: found[0], ns: BigInt(Date.parse(second)) * 1000000n + BigInt((found[2] || "").padEnd(9, "0")), text: line.slice(found[0].length) };
}

// Calls add(line) once for each line. The stream ends with the container, or with the master that served it. The next one can only begin at
// a whole second, so what was shown of that second is skipped.
async function followLog(path, previous, signal, add) {
	let last = null, copies = 0, problem = ""; // The newest line, and how many lines have its time.

	while (!signal.aborted) {
		const from = last ? `sinceTime=${encodeURIComponent(last.second)}` : "tailLines=1000";
		let skip = copies;

		try {
			await readLines(`${path}&timestamps=true&${from}&${previous ? "previous=true" : "follow=true"}`, { signal }, (text) => {
				const line = parseLine(text);

				if (line.ns !== null) {
					if (skip > 0 && line.ns <= last.ns) {
						if (line.ns === last.ns) skip--;
						return;
					}
					skip = 0;
					if (!last || line.ns > last.ns) [last, copies] = [line, 0];
					if (line.ns === last.ns) copies++;
				}
				add(line);
			});
			if (previous) return;
		} catch (e) {
			if (signal.aborted) return;
			if (e.code && e.message !== problem) add({ ns: null, text: `-- ${problem = e.message}` });
			// 400: the container has not started yet.
			if (e.code && e.code < 500 && e.code !== 429 && (e.code !== 400 || previous)) return;
		}
		await pause(2000);
	}
}

export async function showLogs(body, { signal, object }) {
	const selector = podSelector(object), { namespace, name } = object.metadata;
	const out = h("pre", { className: "log", tabIndex: 0, ariaLabel: "Log" });
	const filter = h("input", { type: "search", placeholder: "Filter lines", ariaLabel: "Filter lines",
		oninput: draw });
	const previous = h("input", { type: "checkbox", onchange: start }), times = h("input", { type: "checkbox", onchange: () => out.classList.toggle("times", times.checked) });
	const choice = containerChoice(selector ? object.spec.template : object, start), note = h("span", { className: "dim", role: "status" });
	const pods = new Map(); // By name, what ends the stream of each.
	let lines = [], drawing = false, current;
	const logPath = (pod) => `${resourcePath({ ...PODS, namespace, name: pod })}/log?container=${encodeURIComponent(choice.querySelector("select").value)}`;

	function draw() {
		const text = filter.value.toLowerCase();
		const atEnd = out.scrollTop + out.clientHeight >= out.scrollHeight - 20;
		const shown = lines.filter((l) => l.text.toLowerCase().includes(text)).map((l) =>
			l.element ||= h("div", {}, h("time", {}, l.time), selector && h("span", { className: "t-fg-8" }, `${l.pod} `), styledText(l.text), "\n"));
		const wanted = new Set(shown);

		// Lines that stay are not touched, so that a selection in them lasts.
		drawing = false;
		[...out.children].filter((e) => !wanted.has(e)).forEach((e) => e.remove());
		shown.reduceRight((next, e) => (e.parentNode ? e : out.insertBefore(e, next)), null);
		if (atEnd) out.scrollTop = out.scrollHeight;
	}
	function add(line) {
		let at = lines.length;

		while (line.ns !== null && at > 0 && lines[at - 1].pod !== line.pod && lines[at - 1].ns > line.ns) at--;
		lines.splice(at, 0, line);
		if (lines.length > LINES_MAX * 1.2) lines = lines.slice(-LINES_MAX);
		if (!drawing) setTimeout(draw, 100);
		drawing = true;
	}
	function addPod(pod, run) {
		if (pods.has(pod)) return;
		if (note.textContent === NO_PODS) note.textContent = "";
		if (pods.size === PODS_MAX) {
			note.textContent = `Only ${PODS_MAX} pods are followed.`;
			return;
		}
		pods.set(pod, new AbortController());
		followLog(logPath(pod), previous.checked, AbortSignal.any([run, pods.get(pod).signal]), (line) => add({ ...line, pod }));
	}
	function removePod(pod) {
		pods.get(pod)?.abort();
		pods.delete(pod);
	}
	function start() {
		current?.abort();
		current = new AbortController();
		const run = AbortSignal.any([signal, current.signal]);

		pods.clear();
		lines = [];
		draw();
		if (!selector) return addPod(name, run);
		follow(resourcePath({ ...PODS, namespace }), { signal: run, query: `&labelSelector=${encodeURIComponent(selector)}` },
			(list) => {
				list.items.forEach((p) => addPod(p.metadata.name, run));
				if (list.items.length === 0) note.textContent = NO_PODS;
			},
			(type, p) => (type === "DELETED" ? removePod(p.metadata.name) : addPod(p.metadata.name, run)), (e) => { note.textContent = e.message; });
	}
	// All that the nodes have, not only the lines that are shown.
	async function download() {
		const parts = [];

		for (const pod of pods.keys()) {
			const answer = await request(`${logPath(pod)}&previous=${previous.checked}&timestamps=${times.checked}&limitBytes=${DOWNLOAD_BYTES_MAX}`, { signal })
				.then((r) => r.blob(), (e) => `-- ${e.message}\n`);

			parts.push(selector ? `==> ${pod} <==\n` : "", answer);
		}
		const link = h("a", { href: URL.createObjectURL(new Blob(parts, { type: "text/plain" })), download: `${name}.log` });

		link.click();
		setTimeout(() => URL.revokeObjectURL(link.href), 60000);
	}

	replace(body, h("div", { className: "bar" }, choice, h("label", {}, previous, " previous run"), h("label", {}, times, " times"), filter,
		h("button", { onclick: () => download().catch((e) => { note.textContent = e.message; }) }, "Download"), note), out);
	start();
}
