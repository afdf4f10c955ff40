// SPDX-License-Identifier: Apache-2.0
// The editor for YAML: a text area with line numbers, to which messages refer, and its buttons. It keeps a draft
// (drafts.js) while its text differs from the one that it began with.
import { h } from "./dom.js";
import { dropDraft, loadDraft, saveDraft } from "./drafts.js";

// Continues the indentation. Unlike setRangeText, execCommand can be undone.
function breakLine(text) {
	const line = text.value.slice(0, text.selectionStart).split("\n").pop();
	const indent = /^[ -]*/.exec(line)[0].length + (line.endsWith(":") ? 2 : 0);

	return document.execCommand("insertText", false, `\n${" ".repeat(indent)}`);
}

// name: of the draft. load(): resolves with the text to begin with. isConfidential(text): see drafts.js.
// save(text, base): `base` is the text that the draft began with. Resolves with { message, text }; a `text`
// replaces the draft, which is done with. Without `save` the editor is read-only.
export function editor({ name, action, load, save, isConfidential }) {
	// Without autocomplete: "off", browsers store the text to restore the page.
	const text = h("textarea", { className: "yaml", spellcheck: false, autocapitalize: "off", autocomplete: "off",
		ariaLabel: "YAML", readOnly: true, oninput: onInput, onkeydown: onKey });
	const numbers = h("pre", { className: "numbers", ariaHidden: "true" });
	const message = h("p", { role: "status" });
	const button = save && h("button", { className: "primary", disabled: true, onclick: submit }, action);
	const reset = h("button", { onclick: () => discard().catch((e) => say(e.message, true)) }, "Reload");
	const keys = save && h("p", { className: "dim keys" }, `Ctrl+S: ${action}. Tab leaves the editor.`);
	const element = [h("div", { className: "editor" }, numbers, text), keys];
	let base = "";

	function say(words, failed) {
		message.className = failed ? "bad-text" : "";
		message.textContent = words;
	}
	function draw() {
		numbers.textContent = `${text.value.split("\n").map((_, i) => `${i + 1}\n`).join("")}\n`;
		numbers.scrollTop = text.scrollTop;
		reset.textContent = text.value === base ? "Reload" : "Discard draft";
		if (button) button.disabled = text.value === base;
	}
	function show(draft) {
		base = draft.base;
		text.value = draft.text;
		text.readOnly = !save;
		draw();
	}
	async function showLoaded() {
		const loaded = await load();

		show({ base: loaded, text: loaded });
		say("");
	}
	async function discard() {
		await showLoaded();
		dropDraft(name);
	}
	function onInput() {
		say("");
		draw();
		if (text.value === base) dropDraft(name);
		else if (!saveDraft(name, { base, text: text.value }, isConfidential(text.value))) {
			say("This draft is lost if you reload the page.");
		}
	}
	// The text is read-only meanwhile: what was typed then would be dropped with the draft.
	async function submit() {
		if (text.readOnly || button.disabled) return;
		text.readOnly = true;
		say(`${action} in progress.`);
		try {
			const result = await save(text.value, base);

			if (result.text) {
				dropDraft(name);
				show({ base: result.text, text: result.text });
				text.focus();
			}
			say(result.message);
		} catch (e) {
			say(e.message, true);
		}
		text.readOnly = false;
	}
	function onKey(event) {
		if (!save || event.isComposing) return;
		if ((event.ctrlKey || event.metaKey) && event.key === "s") {
			event.preventDefault();
			submit();
		} else if (event.key === "Enter" && !text.readOnly && breakLine(text)) {
			event.preventDefault();
		}
	}
	async function open() {
		const draft = save && loadDraft(name);

		if (!draft) return showLoaded();
		show(draft);
		say("This is your draft. It has not been sent.");
	}

	text.addEventListener("scroll", () => { numbers.scrollTop = text.scrollTop; });
	return { buttons: [button, reset], message, open, element };
}
