// SPDX-License-Identifier: Apache-2.0
// The tab that changes an object as YAML. The draft is merged with the current object (patch.js), the masters try the
// patch in a dry run, and a dialog shows what would change. Only then is the same patch sent. If it no longer fits,
// all of this is repeated. After any failure the draft stays. A user who may not patch sends updates instead.
import { can } from "./access.js";
import { request } from "./api.js";
import { difference } from "./difference.js";
import { diffLines, h, loading, replace } from "./dom.js";
import { editor } from "./editor.js";
import { planPatch } from "./patch.js";
import { parseYaml, toJson } from "./yaml.js";

const ATTEMPTS_MAX = 5, VALUE_CHARACTERS_MAX = 300;
const YAML = { Accept: "application/yaml" };

const withoutManagedFields = (text) => text.replace(/^ {2}managedFields:\n(?: {2}- .*\n| {3}.*\n)*/m, "");

// Without what changes by itself between two requests.
function comparable(text, { hasStatus }) {
	const rest = text.replace(/^metadata:\n(?: .*\n|\n)*/m,
		(metadata) => metadata.replace(/^ {2}(generation|resourceVersion): .*\n/gm, ""));

	return hasStatus ? rest.replace(/^status:.*\n(?: .*\n|\n)*/m, "") : rest;
}

async function requestYaml(path, options) {
	return withoutManagedFields(await (await request(path, { headers: YAML, ...options })).text());
}

// Resolves with the changed object.
async function sendChange(method, path, body, dryRun) {
	const headers = { ...YAML, "Content-Type": method === "PUT" ? "application/json" : "application/json-patch+json" };
	const query = `fieldValidation=Strict&fieldManager=tripod-dashboard${dryRun ? "&dryRun=All" : ""}`;

	try {
		return await requestYaml(`${path}?${query}`, { method, headers, body, reads: dryRun });
	} catch (e) {
		// Such a message begins with the whole object.
		e.message = e.message.replace(/^.*patch: Invalid value: "[^"\\]*(?:\\.[^"\\]*)*": /, "");
		throw e;
	}
}

// Has the effect of `patch`, and fails like it. An update conflicts with any other change, so each attempt plans anew.
async function sendAsUpdate(path, plan, patch, dryRun) {
	for (let attempt = 1; ; attempt++) {
		const fresh = plan(await requestYaml(path));

		if (fresh.patch !== patch) throw Object.assign(new Error("The object keeps changing."), { code: 422 });
		try {
			return await sendChange("PUT", path, fresh.update, dryRun);
		} catch (error) {
			if (error.code !== 409 || attempt === ATTEMPTS_MAX) throw error;
		}
	}
}

function conflictLine({ path, mine, theirs }) {
	const shown = (value) => {
		const text = value === undefined ? "removed" : toJson(value);

		return h("code", {}, text.slice(0, VALUE_CHARACTERS_MAX), text.length > VALUE_CHARACTERS_MAX && "…");
	};

	return h("li", {}, h("b", {}, path), h("p", {}, "now: ", shown(theirs)), h("p", {}, "yours: ", shown(mine)));
}

// Resolves with whether the user agrees. With conflicts, Enter alone does not overwrite.
async function askToApply({ where, kind, signal }, changes, conflicts) {
	const overwrites = conflicts.length > 0, closed = new AbortController();
	const apply = h("button", { value: "yes", className: overwrites ? "danger" : "primary",
		autofocus: !overwrites }, overwrites ? "Overwrite" : "Apply");
	const dialog = h("dialog", { className: "review", ariaLabel: "Review" }, h("form", { method: "dialog" },
		h("h2", {}, `Change ${kind.kind} ${where.name}?`),
		overwrites && [
			h("p", { className: "bad-text", role: "alert" }, "Somebody else has changed these too:"),
			h("ul", { className: "lines" }, conflicts.map(conflictLine))],
		h("p", { className: "dim" }, "The result of a dry run; nothing is changed yet."), diffLines(changes),
		h("footer", {}, h("button", { autofocus: overwrites }, "Cancel"), apply)));

	signal.throwIfAborted();
	document.body.append(dialog);
	dialog.showModal();
	signal.addEventListener("abort", () => dialog.close(), { signal: closed.signal });
	await new Promise((resolve) => dialog.addEventListener("close", resolve));
	closed.abort();
	dialog.remove();
	return dialog.returnValue === "yes";
}

async function applyDraft(context, mayPatch, text, baseText) {
	const { path, kind, signal } = context, base = parseYaml(baseText), mine = parseYaml(text);
	const plan = (current) => planPatch(base, mine, parseYaml(current), kind.hasStatus);
	const send = (patch, dryRun) =>
		(mayPatch ? sendChange("PATCH", path, patch, dryRun) : sendAsUpdate(path, plan, patch, dryRun));
	let refused = null;

	for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
		const current = await requestYaml(path, { signal });
		const { patch, conflicts } = plan(current);

		// A failed test and an invalid value have the same status. Only the first leads to another patch.
		if (patch === refused?.patch) break;
		if (!patch) return { message: "Nothing to change: these values are set, or cannot be edited." };
		try {
			const tried = await send(patch, true);
			const changes = difference(comparable(current, kind), comparable(tried, kind));

			if (!changes) return { message: "Nothing to change: the masters would restore these values." };
			if (!await askToApply(context, changes, conflicts)) return { message: "Not applied." };
			return { message: "Applied.", text: await send(patch, false) };
		} catch (error) {
			if (error.code !== 422) throw error;
			refused = { patch, error };
		}
	}
	throw refused.error;
}

export async function showYaml(body, context) {
	const { signal, path, where, kind } = context, waiting = loading();
	const may = (verb) => kind.verbs.includes(verb) && can(verb, where);
	const mayPatch = await may("patch"), mayEdit = mayPatch || await may("update");
	const view = editor({
		name: path,
		action: "Review",
		load: () => requestYaml(path, { signal }),
		save: mayEdit && ((text, base) => applyDraft(context, mayPatch, text, base)),
		isConfidential: (text) => kind.kind === "Secret" || /\bkind\W+Secret\b/.test(text),
	});

	replace(body, h("div", { className: "bar" }, view.buttons, view.message, waiting), view.element);
	await view.open();
	waiting.remove();
}
