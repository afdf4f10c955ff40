// SPDX-License-Identifier: Apache-2.0
// The overview's card about the upgrade of the cluster.
import { meter } from "./chart.js";
import { age, card, chip, h } from "./dom.js";

const SHOWN = 8;
const UPGRADE_TONES = { RUNNING: "accent", WAITING: "warn", STOPPED: "bad", COMPLETE: "good" };
const ACTIONS = { CHECK: "checking", PREPARE: "preparing", BACKUP: "backing up", INSTALL: "installing" };

export const isUnfinished = (upgrade) => ["RUNNING", "WAITING", "STOPPED"].includes(upgrade?.state);

// `u`: the answer of /ui/upgrade, or null. The words are those of `tripod upgrade status`.
export function upgradeCard(u) {
	if (!u || u.state === "NONE") return null;
	const state = (m) => (m.stage === "FAILED" ? ["bad", "failed"] : ACTIONS[m.action] ? ["accent", ACTIONS[m.action]] :
		m.stage === "SKIPPED" ? ["dim", "skipped"] : m.down && m.stage !== "UPGRADED" ? ["warn", "down"] : []);
	const notable = ["bad", "accent", "warn", "dim"].flatMap((tone) => u.machines.filter((m) => state(m)[0] === tone));
	const done = u.machines.filter((m) => m.stage === "UPGRADED").length;

	return card([`Upgrade to ${u.version}`, chip(UPGRADE_TONES[u.state] || "dim", u.state.toLowerCase())],
		h("p", { className: "figure" }, `${done}`, h("small", {}, ` of ${u.machines.length} machines upgraded`)),
		isUnfinished(u) && meter(done, u.machines.length, "Upgrade", { warns: false }),
		u.message !== "" && h("p", { className: u.state === "STOPPED" ? "bad-text" : "" }, u.message),
		notable.slice(0, SHOWN).map((m) => h("p", {}, `${m.name} `, chip(...state(m)), ` ${m.message}`)),
		notable.length > SHOWN && h("p", { className: "dim" }, `and ${notable.length - SHOWN} more`),
		h("p", { className: "dim" }, `Started ${age(new Date(u.started * 1000).toISOString())} ago by ${u.user}. `,
			u.state === "STOPPED" && ["Remove the cause and run ", h("code", {}, "tripod upgrade resume"), ", or run ", h("code", {}, "tripod upgrade cancel"), "."]));
}
