// SPDX-License-Identifier: Apache-2.0
// The overview's cards about volumes: what they would lose, their copies and backups, and unfinished restores and moves.
import { optional, resourcePath } from "./api.js";
import { age, card, chip, h } from "./dom.js";
import { CLAIMS, listAddress, objectLink } from "./links.js";
import { statusCell } from "./status.js";

const SHOWN = 5;
const SNAPSHOT_LABEL = "tripod.io/snapshot-namespace";
const VOLUMES = { group: "tripod.io", version: "v1", resource: "replicatedvolumes" };

const dim = (text) => text !== "" && h("p", { className: "dim" }, text);
const since = (seconds) => age(new Date(seconds * 1000).toISOString());
const claimLink = (namespace, name) => [h("span", { className: "dim" }, `${namespace}/`), objectLink(CLAIMS, namespace, name)];
const firstOf = (items, draw) => [...items.slice(0, SHOWN).flatMap(draw), items.length > SHOWN && dim(`and ${items.length - SHOWN} more`)];

function copiesCard(records) {
	const volumes = records.map((v) => ({ name: v.metadata.name, copies: [], isSnapshot: SNAPSHOT_LABEL in (v.metadata.labels ?? {}), ...v.status })).filter((v) => v.phase !== "Kept");
	const troubled = volumes.filter((v) => v.message).sort((a, b) => (b.phase === "Unavailable") - (a.phase === "Unavailable"));
	const describe = (c) => `${c.node}: ${c.away ? "away" : c.state === "Syncing" ? `${c.percent || 0}%` : c.state.toLowerCase()}`;

	return volumes.length > 0 && card(["Replicated volumes", h("a", { href: listAddress(VOLUMES) }, "all")],
		h("p", { className: "figure" }, `${volumes.filter((v) => v.phase === "Healthy").length}`, h("small", {}, ` of ${volumes.length} healthy`)),
		firstOf(troubled, (v) => [
			h("p", {}, v.claim && !v.isSnapshot ? claimLink(...v.claim.split("/")) : objectLink(VOLUMES, "", v.name), " ", statusCell("Status", { Status: v.phase }), ` ${v.copies.map(describe).join(", ")}`),
			dim(v.message)]));
}

function lossesCard({ count, worst }) {
	const tones = { Everything: "bad", SinceBackup: "warn", Nothing: "good" };

	return count > 0 && card("What would be lost",
		worst.flatMap((c) => [
			h("p", {}, claimLink(c.namespace, c.claim), " with a machine ", chip(tones[c.machineFate], c.lostWithMachine), " with the site ", chip(tones[c.siteFate], c.lostWithSite)),
			dim(`copies: ${c.copies}; backup: ${c.backup}`)]),
		count > worst.length && dim(`and ${count - worst.length} more: see "tripod volumes -A"`));
}

function backupTrouble(b) {
	return b.unverified ? chip("bad", "May be lost") : b.failing ? chip("bad", "Failing") : b.overdue ? chip("bad", "Overdue") : b.last === 0 && chip("warn", "Pending");
}

function describeBackup(b) {
	return b.last === 0 ? "no backup yet" : `saved ${since(b.last)} ago${b.consistent ? "" : " while in use"}`;
}

function backupsCard(claims) {
	const good = claims.filter((b) => !backupTrouble(b)).sort((a, b) => a.last - b.last);

	return claims.length > 0 && card("Backups of volumes",
		h("p", { className: "figure" }, `${good.length}`, h("small", {}, ` of ${claims.length} without a problem`)),
		claims.some((b) => b.unverified) && h("p", { className: "bad-text" }, "The cluster was restored. When its nodes are ready, run ", h("code", {}, "tripod volumes restore --lost")),
		firstOf([...claims.filter(backupTrouble), ...good], (b) => [h("p", {}, claimLink(b.namespace, b.claim), " ", backupTrouble(b), " ", describeBackup(b)), dim(b.problem)]));
}

function replacementsCard(replacements) {
	return replacements.length > 0 && card("Restores and moves",
		h("p", { className: "figure" }, `${replacements.length}`, h("small", {}, " unfinished")),
		firstOf(replacements, (r) => [h("p", {}, claimLink(r.namespace, r.claim), " ", chip("warn", r.phase), ` began ${since(r.started)} ago`), dim(r.command)]));
}

// Resolves with false if there is nothing to show.
export async function loadVolumeCards(signal) {
	const [records, report] = await Promise.all([optional(resourcePath(VOLUMES), signal), optional("/ui/volumes", signal)]);
	const cards = [lossesCard(report?.losses || {}), copiesCard(records?.items || []), backupsCard(report?.backups || []), replacementsCard(report?.replacements || [])];

	return cards.some(Boolean) && h("div", { className: "cards" }, cards);
}
