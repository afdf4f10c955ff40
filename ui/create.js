// SPDX-License-Identifier: Apache-2.0
// The page that creates objects of any kinds from one text. Like `kubectl create -f`, it continues after a failure.
import { findResource, pause, resourcePath, resources, send } from "./api.js";
import { splitDocuments } from "./documents.js";
import { chip, h, replace } from "./dom.js";
import { editor } from "./editor.js";
import { objectAddress, objectLink } from "./links.js";
import { withFinalBreak } from "./yaml.js";

const DOCUMENTS_MAX = 500, DEFINITION_WAIT_MS = 10000;

// Looks again until `deadline`, because a new CustomResourceDefinition is not served at once.
async function findKind({ apiVersion, kind }, deadline) {
	const [, group = "", version] = /^(?:([\w.-]+)\/)?([\w-]+)$/.exec(apiVersion) || [];

	if (!version || !kind) throw new Error("The document needs a valid apiVersion and kind.");
	if (kind === "List") throw new Error("Enter the items of a List as documents, separated by ---.");
	for (let fresh = false; ; fresh = true) {
		const found = (await resources({ fresh })).find((r) => r.group === group && r.kind === kind);

		if (found) return { ...found, version };
		if (fresh && Date.now() > deadline) throw new Error(`There is no kind ${kind} in ${apiVersion}.`);
		if (fresh) await pause(500);
	}
}

// Resolves with the kind and metadata of the new object.
async function createObject(source, namespace, deadline) {
	const kind = await findKind(source, deadline);
	// With the empty lines, the masters' messages have the editor's line numbers.
	const { metadata } = await send("POST", resourcePath({ ...kind, namespace: kind.namespaced && (source.namespace || namespace) }),
		"\n".repeat(source.line - 1) + withFinalBreak(source.text), "application/yaml");

	return { ...kind, namespace: metadata.namespace, name: metadata.name };
}

export async function showCreate(page, { signal, parts: [group, version, resource], namespace: chosen }) {
	const { kind } = await findResource(group, resource);
	const space = h("input", { value: chosen || "default" }), results = h("ul", { className: "lines card results", hidden: true });
	const created = new Map(); // By namespace and text, so that a second attempt sends only what has failed or was changed.
	const kinds = new Set((await resources()).map((r) => r.kind));
	// A document whose kind is not yet known may become a Secret.
	const isConfidential = (text) => /\bSecret\b/.test(text) ||
		splitDocuments(text).some((d) => !kinds.has(d.kind));
	const load = () => `apiVersion: ${group ? `${group}/` : ""}${version}\nkind: ${kind}\nmetadata:\n  name: \n`;
	const name = `new ${group}/${version}/${resource}`;
	const view = editor({ name, action: "Create", load, isConfidential, save: async (text) => {
		const sources = splitDocuments(text), namespace = space.value.trim() || "default", earlier = new Map(created);
		let deadline = 0, failures = 0;

		if (sources.length === 0 || sources.length > DOCUMENTS_MAX) throw new Error(`Enter 1 to ${DOCUMENTS_MAX} objects.`);
		replace(results);
		results.hidden = sources.length === 1;
		for (const source of sources) {
			try {
				const key = `${source.namespace || namespace} ${source.text.trim()}`, o = earlier.get(key) || await createObject(source, namespace, deadline);

				created.set(key, o);
				if (o.kind === "CustomResourceDefinition") deadline = Date.now() + DEFINITION_WAIT_MS;
				if (sources.length === 1 && !signal.aborted) location.hash = objectAddress(o, o.namespace, o.name);
				results.append(h("li", {}, chip("good", "created"), ` ${o.kind} `, objectLink(o, o.namespace, o.name), o.namespace && ` in ${o.namespace}`));
			} catch (e) {
				if (sources.length === 1) throw e;
				failures++;
				results.append(h("li", {}, chip("bad", "failed"), ` ${source.kind || "Document"} at line ${source.line}: ${e.message}`));
			}
		}
		if (failures > 0) throw new Error(`${failures} of ${sources.length} failed. Correct them and press Create again.`);
		return { message: "Created.", text };
	} });

	replace(page, h("header", { className: "bar" }, h("h1", {}, `New ${kind}`), h("span", { className: "dim" }, "Add objects of any kind after a line ---")),
		h("div", { className: "bar" }, view.buttons, h("label", {}, "Default namespace ", space), view.message),
		results, view.element);
	await view.open();
}
