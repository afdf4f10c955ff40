// SPDX-License-Identifier: Apache-2.0
// What the cells of the masters' tables mean: "good", "warn", "bad" or "dim".
import { h } from "./dom.js";

const TONES = { Running: "good", Ready: "good", Bound: "good", Active: "good", True: "good", Complete: "good", Completed: "dim", Succeeded: "dim",
	Pending: "warn", Terminating: "warn", ContainerCreating: "warn", PodInitializing: "warn", SchedulingGated: "warn", Warning: "warn",
	NotReady: "bad", Failed: "bad", False: "bad", Lost: "bad", Unknown: "bad", Healthy: "good", Degraded: "warn", Unavailable: "bad" };

function isIncomplete(ready) {
	const found = /^(\d+)\/(\d+)$/.exec(ready);

	return !!found && Number(found[1]) < Number(found[2]);
}

// Its containers were ready at the last report, but the pod is not: its node is lost, or a readiness gate is closed.
export function onlySeemsReady({ Status, Ready, unready }) {
	return !!unready && Status === "Running" && !isIncomplete(Ready);
}

export const podStatus = (cells) => (onlySeemsReady(cells) ? "NotReady" : cells.Status);

// The status of a pod is any reason that a node gives, so what is not known as harmless is a failure.
function podTone(cells) {
	const status = podStatus(cells);

	if (status === "Running" && isIncomplete(cells.Ready)) return "warn";
	return TONES[status] || (/^Init:\d+\/\d+$/.test(status) ? "warn" : "bad");
}

export function statusCell(name, cells, isPod) {
	const text = String((isPod && name === "Status" ? podStatus(cells) : cells[name]) ?? "");
	const tone = isPod ? name === "Status" && podTone(cells) :
		name === "Ready" && isIncomplete(text) ? "warn" : /^(Status|Phase|Condition|Ready|Type|Health)$/.test(name) && TONES[text.split(",")[0]];

	return tone ? h("span", { className: `chip ${tone}` }, text) : text;
}
