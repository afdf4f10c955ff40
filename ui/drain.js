// SPDX-License-Identifier: Apache-2.0
// The dialog that drains a node. /ui/drain says which pods go and how, by the rules that reboots and `tripod leave` have too.
// The browser sends the evictions, so closing the dialog stops the drain.
import { get, patch, pause, resourcePath, send } from "./api.js";
import { chip, h, update } from "./dom.js";
import { NODES, PODS } from "./links.js";

const RETRY_MS = 5000, POLL_MS = 1000;

// What needs consent: kubectl's --force and --delete-emptydir-data.
const RISKS = [
	{ name: "no controller", consent: "Delete pods that no controller will replace", applies: (pod) => pod.isLost },
	{ name: "emptyDir", consent: "Delete the data in emptyDir volumes", applies: (pod) => pod.losesFiles },
];
const risksOf = (pod) => RISKS.filter((risk) => risk.applies(pod));
const podLine = ({ namespace, name }, ...state) => h("li", {}, `${namespace}/${name} `, state);
const podsToEvict = (node, signal) => get(`/ui/drain?${new URLSearchParams({ node })}`, { signal });

// Resolves with the reason for a refusal, or "".
function evict({ namespace, name, eviction }) {
	return send("POST", `${resourcePath({ ...PODS, namespace, name })}/eviction`, JSON.stringify(eviction))
		.then(() => "", (e) => (e.code === 404 ? "" : e.message));
}

// Only these pods: one that tolerates the cordon may return to the node for ever.
async function evictAll(node, pods, list, signal) {
	const wanted = new Set(pods.map((pod) => pod.uid));

	while (pods.length > 0) {
		const refusals = [];

		for (const pod of pods) {
			signal.throwIfAborted();
			refusals.push(pod.eviction ? await evict(pod) : "");
		}
		update(list, pods.map((pod, i) => podLine(pod, refusals[i] ? [chip("bad", "refused"), ` ${refusals[i]}`] : chip("warn", "terminating"))));
		await pause(refusals.some(Boolean) ? RETRY_MS : POLL_MS);
		pods = (await podsToEvict(node, signal)).filter((pod) => wanted.has(pod.uid));
	}
	update(list);
}

// Resolves when the dialog is closed.
export async function askDrain(node, pageSignal) {
	const closed = new AbortController(), { signal } = closed;
	const list = h("ul", { className: "lines" }), confirm = h("button", { className: "danger", onclick: drain }, "Drain");
	const state = h("p", { role: "status" }, "This cordons the node and evicts these pods. Static pods and those of DaemonSets stay.");
	const boxes = new Map(RISKS.map((risk) => [risk, h("input", { type: "checkbox", onchange: preview })]));
	const options = h("div", {}, [...boxes].map(([risk, box]) => h("label", { className: "option" }, box, risk.consent)));
	const dialog = h("dialog", { className: "drain" }, h("h2", {}, `Drain ${node}`), state, list, options,
		h("footer", {}, h("button", { onclick: () => dialog.close() }, "Close"), confirm));
	const lacksConsent = () => pods.flatMap(risksOf).some((risk) => !boxes.get(risk).checked);
	let pods = await podsToEvict(node, pageSignal);

	function preview() {
		update(list, pods.map((pod) => podLine(pod, risksOf(pod).map((risk) => chip("warn", risk.name)))), pods.length === 0 && h("li", { className: "dim" }, "None."));
		boxes.forEach((box, risk) => { box.parentNode.hidden = !pods.flatMap(risksOf).includes(risk); });
		confirm.hidden = options.hidden = false;
		confirm.disabled = lacksConsent();
	}
	async function drain() {
		confirm.hidden = options.hidden = true;
		state.className = "";
		state.textContent = "Draining. Refused evictions are repeated until you close this dialog.";
		try {
			await patch(resourcePath({ ...NODES, name: node }), { spec: { unschedulable: true } });
			pods = await podsToEvict(node, signal);
			if (lacksConsent()) throw new Error("The node is cordoned, but has new pods that need your consent.");
			await evictAll(node, pods, list, signal);
			state.textContent = "The node is drained. It stays cordoned until you uncordon it.";
		} catch (e) {
			state.className = "bad-text";
			state.textContent = e.message;
			preview();
		}
	}

	preview();
	document.body.append(dialog);
	dialog.showModal();
	pageSignal.addEventListener("abort", () => dialog.close(), { signal });
	await new Promise((resolve) => dialog.addEventListener("close", resolve));
	closed.abort();
	dialog.remove();
}
