// SPDX-License-Identifier: Apache-2.0
// The history of changes with diffs and undo: a page for a namespace or the cluster, and a tab of an object.
import { canAll } from "./access.js";
import { get, readLines } from "./api.js";
import { diffLines, h, loading, replace } from "./dom.js";

const TONES = { CREATED: "good", RESTORED: "good", CHANGED: "good", DELETING: "warn", ERASED: "warn", DELETED: "bad", CONFLICT: "bad", FAILED: "bad" };
const UNDO_VERBS = { CREATED: "delete", MODIFIED: "update", DELETING: "create", DELETED: "create" };

const chip = (word) => h("span", { className: `chip ${TONES[word] || ""}` }, word.toLowerCase());
const subject = (o) => [h("b", {}, ` ${o.resource}/${o.name}`), o.namespace && ` in ${o.namespace}`];
const queryOf = ({ group = "", resource = "", namespace = "", name = "" }, more) => new URLSearchParams({ group, resource, namespace, name, ...more });

function stepLine(step) {
	if (step.error) return h("li", { className: "bad-text", role: "alert" }, step.error);
	return h("li", {}, chip(step.result), subject(step), step.reason && `: ${step.reason}`,
		step.warning && h("p", { className: "bad-text" }, `Warning: ${step.warning}`), step.diff && diffLines(step.diff));
}

// Shows the steps in `list` as they come. Resolves with whether any of them writes.
async function runUndo(change, dryRun, list) {
	let writes = false;

	replace(list);
	await readLines(`/ui/undo?${queryOf(change, { revision: change.revision, dryRun })}`, { method: "POST", reads: dryRun }, (line) => {
		const step = JSON.parse(line);

		writes ||= ["RESTORED", "CHANGED", "DELETED"].includes(step.result);
		list.append(stepLine(step));
	}).catch((e) => list.append(stepLine({ error: e.message })));
	return writes;
}

async function askUndo(change, refresh) {
	const list = h("ul", { className: "lines" }), state = h("p", { className: "dim", role: "status" }, "A dry run; nothing is changed yet.");
	const confirm = h("button", { className: "danger", disabled: true, onclick: async () => {
		confirm.previousSibling.focus();
		confirm.remove();
		state.textContent = "Running.";
		await runUndo(change, false, list);
		state.textContent = "The result:";
		refresh();
	} }, "Undo");
	const dialog = h("dialog", { className: "undo", onclose: () => dialog.remove() }, h("h2", {}, `Undo revision ${change.revision}`), state, list,
		h("footer", {}, h("button", { onclick: () => dialog.close() }, "Close"), confirm));

	document.body.append(dialog);
	dialog.showModal();
	confirm.disabled = !await runUndo(change, true, list);
}

// Only the rights for the object itself; the dry run finds what else is missing. A request to create has no name.
async function undoControl(change, refresh) {
	const verb = UNDO_VERBS[change.type], object = change.resource === "namespaces" && !change.group ? { ...change, namespace: change.name } : change;

	return await canAll(["get", object], [verb, verb === "create" ? { ...change, name: "" } : object]) ? h("button", { onclick: () => askUndo(change, refresh) }, "Undo…") :
		h("span", { className: "dim" }, `Undo needs the rights to get and ${verb} this object.`);
}

function changeLine(change, refresh) {
	const time = new Date(change.time), control = h("p", {});
	const ontoggle = async ({ target }) => {
		if (target.open && UNDO_VERBS[change.type]) replace(control, await undoControl(change, refresh).catch((e) => e.message));
	};

	return h("li", {}, h("details", { ontoggle },
		h("summary", {}, change.time ? h("time", { dateTime: time.toISOString() }, time.toLocaleString()) : "Unknown time", " ", chip(change.type), subject(change),
			h("span", { className: "dim" }, ` by ${change.user || "an unknown user"}, revision ${change.revision}`, change.undoes > 0 && `, undo of ${change.undoes}`)),
		change.diff && diffLines(change.diff), control));
}

export async function showChanges(body, { signal, where }) {
	const options = { people: !where.name, user: "", status: false, showSecrets: false }, card = h("article", { className: "card timeline" });
	const option = (name, text) => h("label", {}, h("input", { type: "checkbox", checked: options[name], onchange: (e) => { options[name] = e.target.checked; refresh(); } }), ` ${text} `);
	const people = option("people", "Only people");
	const user = h("input", { type: "search", className: "filter", placeholder: "Full name of a user", ariaLabel: "User", onchange: () => {
		options.user = user.value.trim();
		if (options.user) options.people = people.control.checked = false;
		refresh();
	} });

	async function addPage(list, footer, revision) {
		const hadFocus = footer.contains(document.activeElement), known = list.children.length;

		replace(footer, loading());
		try {
			const page = await get(`/ui/history?${queryOf(where, { ...options, revision, limit: 50 })}`, { signal });

			if ((options.people || options.user) && !page.filtered) throw new Error("This master runs an older Tripod, which cannot select changes by user.");
			list.append(...page.changes.map((change) => changeLine(change, refresh)));
			if (hadFocus) list.children[known]?.querySelector("summary").focus();
			replace(footer, page.next ? h("button", { onclick: () => addPage(list, footer, page.next) }, "Earlier changes") :
				`${list.children.length === 0 ? "No changes found. " : ""}${page.rights ? `Your rights reach back to revision ${page.rights}.` :
					`The history of this master begins at ${new Date(page.since).toLocaleString()}.`}`);
		} catch (e) {
			replace(footer, h("span", { className: "bad-text", role: "alert" }, e.message));
		}
	}

	function refresh() {
		const list = h("ul", { className: "lines" }), footer = h("div", { className: "dim" });

		replace(card, list, footer);
		return addPage(list, footer, 0);
	}

	replace(body, h("div", { className: "bar" }, user, people, option("status", "Status reports"), where.resource === "secrets" && !where.group && option("showSecrets", "Values"),
		h("button", { onclick: refresh }, "Refresh")), card);
	await refresh();
}

export async function showTimeline(page, { signal, space, namespace }) {
	const body = h("section", { className: "tab" });

	replace(page, h("header", { className: "bar" }, h("h1", {}, "History"), space), body);
	await showChanges(body, { signal, where: { namespace } });
}
