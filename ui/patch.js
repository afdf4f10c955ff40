// SPDX-License-Identifier: Apache-2.0
// Turns an edit into a JSON patch (RFC 6902). The values are those of yaml.js; undefined is an absent one.
//
// What the user has changed (base to mine) is merged into the object as it is now (theirs). Where both have changed
// the same thing, mine wins and the place is reported. The patch tests the UID and each value that it replaces, so it
// fails if one of those changes before it arrives, and for no other change. kubectl's strategic patch would need a
// schema, which custom resources lack, and overwrites without a word.
import { toJson } from "./yaml.js";

// Fields by which the items of a list are told apart. A list without one is a single value.
const ITEM_KEYS = ["name", "mountPath", "containerPort", "port"];
const SET_BY_MASTERS = ["creationTimestamp", "generation", "managedFields", "resourceVersion", "uid"];

const isMap = (value) => value instanceof Map;
const keysOf = (...maps) => [...new Set(maps.flatMap((map) => [...map.keys()]))];

function equal(a, b) {
	if (isMap(a) && isMap(b)) return a.size === b.size && [...a].every(([key, value]) => equal(value, b.get(key)));
	if (!Array.isArray(a) || !Array.isArray(b)) return a === b;
	return a.length === b.length && a.every((item, i) => equal(item, b[i]));
}

// The items by the value of their field `key`, or null if that does not tell them apart.
function itemsBy(key, list) {
	if (!list.every((item) => isMap(item) && ["string", "bigint"].includes(typeof item.get(key)))) return null;
	const items = new Map(list.map((item) => [item.get(key), item]));

	return items.size === list.length ? items : null;
}

function mergeMaps(base, mine, theirs, pathOf, conflicts) {
	return new Map(keysOf(theirs, mine, base)
		.map((key) => [key, merge(base.get(key), mine.get(key), theirs.get(key), pathOf(key), conflicts)])
		.filter(([, value]) => value !== undefined));
}

// Order matters, as in `env`. So only one side may have added, removed or moved items; otherwise the result is null.
function mergeLists(lists, path, conflicts) {
	const key = ITEM_KEYS.find((candidate) => lists.every((list) => itemsBy(candidate, list)));

	if (!key) return null;
	const [base, mine, theirs] = lists.map((list) => itemsBy(key, list));
	const sameOrder = (a, b) => equal(keysOf(a), keysOf(b));

	if (!sameOrder(base, mine) && !sameOrder(base, theirs) && !sameOrder(mine, theirs)) return null;
	const merged = mergeMaps(base, mine, theirs, (name) => `${path}[${name}]`, conflicts);
	const order = keysOf(sameOrder(base, mine) ? theirs : mine, merged);

	return order.filter((name) => merged.has(name)).map((name) => merged.get(name));
}

function merge(base, mine, theirs, path, conflicts) {
	if (equal(base, mine)) return theirs;
	if (equal(base, theirs) || equal(mine, theirs)) return mine;
	if (isMap(mine) && isMap(theirs) && (isMap(base) || base === undefined)) {
		return mergeMaps(base ?? new Map(), mine, theirs, (key) => `${path}.${key}`, conflicts);
	}
	const list = [base, mine, theirs].every(Array.isArray) && mergeLists([base, mine, theirs], path, conflicts);

	if (!list) conflicts.push({ path: path.slice(1), mine, theirs });
	return list || mine;
}

function operation(op, path, value) {
	return new Map(Object.entries({ op, path, value }).filter(([, given]) => given !== undefined));
}

// Lists are replaced as a whole, because an index may mean another item by then. A test for null accepts absence.
function operations(from, to, path) {
	const below = (key) => `${path}/${key.replaceAll("~", "~0").replaceAll("/", "~1")}`;

	if (equal(from, to)) return [];
	if (isMap(from) && isMap(to)) {
		return keysOf(from, to).flatMap((key) => operations(from.get(key), to.get(key), below(key)));
	}
	return [operation("test", path, from ?? null), operation(to === undefined ? "remove" : "add", path, to)];
}

function editablePart(object, hasStatus) {
	const without = (map, keys) => new Map([...map].filter(([key]) => !keys.includes(key)));

	return without(object, hasStatus ? ["status"] : [])
		.set("metadata", without(object.get("metadata"), [...SET_BY_MASTERS, "namespace"]));
}

function checkIdentity(base, mine, theirs) {
	const meta = (object, key) => object.get("metadata").get(key);

	if (!isMap(mine) || !isMap(mine.get("metadata"))) throw new Error("The text must be an object with metadata.");
	if (["apiVersion", "kind"].some((key) => mine.get(key) !== base.get(key)) ||
		meta(mine, "name") !== meta(base, "name") ||
		![undefined, meta(base, "namespace")].includes(meta(mine, "namespace"))) {
		throw new Error("apiVersion, kind, name and namespace cannot be changed.");
	}
	if (meta(theirs, "uid") !== meta(base, "uid")) {
		throw new Error("The object that you edit was deleted, and another one has its name. " +
			"Copy what you need, then discard the draft.");
	}
}

// Returns { patch, update, conflicts: [{ path, mine, theirs }] }. The patch is JSON, or "" if there is nothing to
// change. The update is the whole object with the same changes, and with the resourceVersion of theirs.
// `hasStatus`: the status is a subresource, which an edit cannot change. Throws if the three are not the same object.
export function planPatch(base, mine, theirs, hasStatus) {
	checkIdentity(base, mine, theirs);
	const parts = [base, mine, theirs].map((object) => editablePart(object, hasStatus)), conflicts = [];
	const merged = merge(...parts, "", conflicts), changes = operations(parts[2], merged, "");
	const update = toJson(merge(parts[2], merged, theirs, "", []));
	const sameObject = operation("test", "/metadata/uid", base.get("metadata").get("uid") ?? null);

	return { patch: changes.length > 0 ? toJson([sameObject, ...changes]) : "", update, conflicts };
}
