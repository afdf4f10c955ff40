// SPDX-License-Identifier: Apache-2.0
// What the cells of the masters' tables mean: "good", "warn", "bad" or "dim".
import { h } from "./dom.js";

const TONES = { Running: "good", Ready: "good", Bound: "good", Active: "good", True: "good", Complete: "good", Completed: "dim", Succeeded: "dim",
	Pending: "warn", Terminating: "warn", ContainerCreating: "warn", PodInitializing: "warn", SchedulingGated: "warn", Warning: "warn",
	NotReady: "bad", Failed: "bad", False: "bad", Lost: "bad", Unknown: "bad" };

function isIncomplete(ready) {
	const found = /^(\d+)\/(\d+)$/.exec(ready);

	return !!found && Number(found[1]) < Number(found[2]);
}

// The status of a pod is any reason that a node gives, so what is not known as harmless is a failure.
export function podTone({ Status, Ready }) {
	if (Status === "Running" && isIncomplete(Ready)) return "warn";
	return TONES[Status] || (/^Init:\d+\/\d+$/.test(Status) ? "warn" : "bad");
}

export function statusCell(name, cells, isPod) {
	const text = String(cells[name] ?? "");
	const tone = isPod ? name === "Status" && podTone(cells) :
		name === "Ready" && isIncomplete(text) ? "warn" : /^(Status|Phase|Condition|Ready|Type|Health)$/.test(name) && TONES[text.split(",")[0]];

	return tone ? h("span", { className: `chip ${tone}` }, text) : text;
}
