// SPDX-License-Identifier: Apache-2.0
// The frame: login, navigation and the page that the address names. "#/list/apps/v1/deployments?namespace=web" is a list,
// "#/object/apps/v1/deployments/web/shop/yaml" an object.
import { can, firstNamespace, whoAmI } from "./access.js";
import { ApiError, findMasters, get, hasToken, isTemporary, onConnection, pause, probeMasters, resources, setToken } from "./api.js";
import { showCreate } from "./create.js";
import { h, icon, loading, replace } from "./dom.js";
import { keepDraftsOf } from "./drafts.js";
import { carryFocus, keepFocusInDialogs } from "./focus.js";
import { showList } from "./list.js";
import { showObject } from "./object.js";
import { showOverview } from "./overview.js";
import { beginLogin, findProvider, finishLogin } from "./provider.js";
import { showSearch } from "./search.js";
import { showTimeline } from "./timeline.js";

const RETRY_MS = 5000;
const menu = [
	["overview", "Overview", "#/"],
	["search", "Search", "#/search"],
	["node", "Nodes", "#/list//v1/nodes"],
	["workload", "Workloads", null, [["Deployments", "apps/v1/deployments"], ["StatefulSets", "apps/v1/statefulsets"], ["DaemonSets", "apps/v1/daemonsets"],
		["Jobs", "batch/v1/jobs"], ["CronJobs", "batch/v1/cronjobs"]]],
	["pod", "Pods", "#/list//v1/pods"],
	["network", "Network", null, [["Services", "/v1/services"], ["Ingresses", "networking.k8s.io/v1/ingresses"],
		...["Gateways", "HTTPRoutes", "GRPCRoutes", "TLSRoutes", "TCPRoutes", "UDPRoutes"].map((title) => [title, `gateway.networking.k8s.io/v1/${title.toLowerCase()}`]),
		["NetworkPolicies", "networking.k8s.io/v1/networkpolicies"]]],
	["storage", "Storage", null, [["Claims", "/v1/persistentvolumeclaims"], ["Volumes", "/v1/persistentvolumes"], ["Classes", "storage.k8s.io/v1/storageclasses"]]],
	["config", "Configuration", null, [["ConfigMaps", "/v1/configmaps"], ["Secrets", "/v1/secrets"], ["Namespaces", "/v1/namespaces"],
		...["Roles", "RoleBindings", "ClusterRoles", "ClusterRoleBindings"].map((title) => [title, `rbac.authorization.k8s.io/v1/${title.toLowerCase()}`])]],
	["timeline", "History", "#/timeline"],
	["more", "More", "#/all"],
];

// On a phone the menu is a bar at the bottom, and its parts open as pop-ups.
const phone = matchMedia("(max-width: 800px)");
let current = new AbortController(), user = "";
// The namespace that was chosen last, and the one for which the menu shows the user's rights; "": all.
let chosen = "", menuNamespace = null;
const page = h("main", { id: "page", tabIndex: -1 });
const space = h("input", { type: "search", placeholder: "All namespaces", ariaLabel: "Namespace" });
const spaces = h("datalist", { id: "namespaces" });
const connection = h("p", { className: "banner", role: "alert", hidden: true }, "No master answers. The page continues when one does.");

space.setAttribute("list", "namespaces");

function address() {
	const [path, query] = location.hash.replace(/^#\/?/, "").split("?");

	return { parts: path.split("/").map(decodeURIComponent), query: new URLSearchParams(query || "") };
}

function setQuery(values) {
	const { query } = address();

	for (const [name, value] of Object.entries(values)) {
		if (value) query.set(name, value);
		else query.delete(name);
	}
	location.hash = `${location.hash.split("?")[0] || "#/"}${[...query].length ? `?${query}` : ""}`;
}

// ---- navigation ----

function link(title, href, name) {
	return h("a", { href, title }, name && icon(name), h("span", {}, title));
}

function logOut() {
	setToken("");
	keepDraftsOf("");
	location.reload();
}

function navigation() {
	return h("nav", { className: "menu", ariaLabel: "Main" }, h("a", { className: "brand", href: "#/" }, h("img", { src: "icon.svg", alt: "" }), h("span", {}, "Tripod")),
		menu.map(([name, title, href, items]) => (items ? h("details", { open: !phone.matches, ontoggle: closeOthers }, h("summary", { title }, icon(name), h("span", {}, title)),
			h("div", {}, items.map(([text, path]) => link(text, `#/list/${path}`)))) : link(title, href, name))),
		h("footer", {}, h("button", { title: "Light or dark", onclick: switchTheme }, icon("theme")), h("span", { className: "user", title: user }, user),
			hasToken() && h("button", { title: "Log out", onclick: logOut }, icon("leave"))));
}

// Leaves out the lists that the user may not read, or that the cluster lacks.
async function trimMenu(namespace) {
	if (menuNamespace === namespace) return;
	menuNamespace = namespace;
	const all = await resources();

	await Promise.all([...document.querySelectorAll('.menu a[href^="#/list/"]')].map(async (a) => {
		const [group, , resource] = a.getAttribute("href").split("/").slice(2);
		const kind = all.find((r) => r.group === group && r.resource === resource);
		const allowed = kind && await can("list", { group, resource, namespace: kind.namespaced ? namespace : "" });

		if (menuNamespace === namespace) a.hidden = !allowed;
	}));
	document.querySelectorAll(".menu details").forEach((d) => { d.hidden = !d.querySelector("a:not([hidden])"); });
}

function resetMenu() {
	document.querySelectorAll(".menu details").forEach((d) => { d.open = !phone.matches; });
}

function closeOthers(event) {
	if (phone.matches && event.target.open) document.querySelectorAll(".menu details").forEach((d) => { if (d !== event.target) d.open = false; });
}

function markCurrent(parts) {
	const own = parts[0] === "list" || parts[0] === "object" ? `#/list/${parts.slice(1, 4).join("/")}` : `#/${parts[0]}`;

	for (const a of document.querySelectorAll(".menu a:not(.brand)")) {
		const is = a.getAttribute("href") === own;

		if (is) a.setAttribute("aria-current", "page");
		else a.removeAttribute("aria-current");
	}
}

function switchTheme() {
	const dark = matchMedia("(prefers-color-scheme: dark)").matches;
	const theme = (document.documentElement.dataset.theme || (dark ? "dark" : "light")) === "dark" ? "light" : "dark";

	document.documentElement.dataset.theme = theme;
	localStorage.setItem("theme", theme);
}

// ---- pages ----

async function showAll(body) {
	const groups = new Map();

	for (const r of await resources({ fresh: true })) groups.set(r.group, [...(groups.get(r.group) || []), r]);
	replace(body, h("h1", {}, "All resources"), h("div", { className: "columns" }, [...groups].map(([group, list]) => {
		const shown = list.filter((r) => r.verbs.includes("list"));

		return shown.length > 0 && h("article", { className: "card" }, h("header", {}, h("strong", {}, group || "core")),
			shown.map((r) => h("p", {}, h("a", { href: `#/list/${r.group}/${r.version}/${r.resource}` }, r.kind))));
	})));
}

async function showPage() {
	const { parts, query } = address();
	const pages = { "": showOverview, list: showList, object: showObject, create: showCreate, all: showAll, search: showSearch, timeline: showTimeline };
	const body = h("div", {}, loading());

	current.abort();
	const mine = current = new AbortController();

	markCurrent(parts);
	// "namespace=" is for a link that needs all namespaces; it leaves the choice as it is.
	chosen = query.get("namespace") || chosen;
	sessionStorage.setItem(`namespace of ${user}`, chosen);
	const namespace = space.value = query.get("namespace") ?? chosen;

	trimMenu(chosen).catch(() => { menuNamespace = null; });
	document.title = `${parts[0] === "object" ? parts[5] : parts[3] || { timeline: "History", search: "Search" }[parts[0]] || "Overview"} · Tripod`;
	carryFocus(page, mine.signal);
	replace(page, h("div", {}, connection, spaces), body);
	try {
		if (!pages[parts[0]]) throw new Error("There is no such page.");
		await pages[parts[0]](body, { signal: mine.signal, parts: parts.slice(1), query, setQuery, space, namespace, reload: showPage });
	} catch (e) {
		if (mine.signal.aborted) return;
		body.querySelectorAll(".loading").forEach((sign) => sign.remove());
		if (e instanceof ApiError && e.code === 401) showLogin("The token is not valid any more.");
		else body.prepend(h("p", { className: "bad-text", role: "alert" }, e.message));
		if (!isTemporary(e)) return;
		// Showing the page again would end a drain.
		do await pause(RETRY_MS); while (document.querySelector("dialog"));
		if (!mine.signal.aborted) showPage();
	}
}

// ---- login ----

function showLogin(message) {
	const token = h("textarea", { rows: 5, required: true, spellcheck: false, ariaLabel: "Token", autocomplete: "off" });
	const problem = h("p", { className: "bad-text", role: "alert" }, message || "");

	token.addEventListener("keydown", (event) => {
		if (event.key !== "Enter" || event.isComposing) return;
		event.preventDefault();
		token.form.requestSubmit();
	});
	current.abort();
	replace(document.body, h("form", { className: "login card", onsubmit: async (event) => {
		event.preventDefault();
		setToken(token.value);
		replace(problem, h("span", { className: "dim" }, "Logging in…"));
		try {
			if (!await start()) problem.textContent = "The masters do not accept this token.";
		} catch (e) {
			problem.textContent = e.message;
		}
	} }, h("img", { src: "icon.svg", alt: "" }), h("h1", {}, "Tripod"), h("label", {}, "Token", token), problem,
	h("button", { className: "primary" }, "Log in"),
	h("p", { className: "dim" }, h("code", {}, "tripod dashboard login"), " prints a token, and ",
		h("code", {}, "kubectl create token NAME"), " one for a service account. ",
		"With a client certificate in the browser no token is needed.")));
	token.focus();
	findProvider().then((provider) => {
		const onclick = () => beginLogin(provider).catch((e) => { problem.textContent = e.message; });

		if (provider) token.parentNode.before(h("button", { type: "button", className: "primary", onclick }, `Log in with ${new URL(provider.issuer).hostname}`));
	}).catch(() => {});
}

async function openPage() {
	let problem = "";
	const token = await finishLogin().catch((e) => { problem = e.message; });

	if (token) setToken(token);
	if (!await start()) showLogin(token ? "The masters do not accept the provider's token." : problem);
}

async function start() {
	const name = await whoAmI();

	if (!name) {
		setToken("");
		return false;
	}
	user = name;
	keepDraftsOf(user);
	chosen = sessionStorage.getItem(`namespace of ${user}`) || await firstNamespace(user);
	menuNamespace = null;
	replace(document.body, navigation(), page);
	findMasters().catch(() => {});
	get("/api/v1/namespaces?resourceVersion=0").then((list) => replace(spaces, list.items.map((n) => h("option", { value: n.metadata.name })))).catch(() => {});
	showPage();
	return true;
}

onConnection((reachable) => { connection.hidden = reachable; });
probeMasters();
keepFocusInDialogs(page);
space.addEventListener("change", () => {
	const before = location.hash;

	chosen = space.value.trim();
	setQuery({ namespace: chosen });
	if (location.hash === before) showPage();
});
addEventListener("hashchange", () => {
	if (phone.matches) resetMenu();
	showPage();
});
phone.addEventListener("change", resetMenu);
addEventListener("keydown", (event) => {
	const typing = /^(INPUT|TEXTAREA|SELECT)$/.test(event.target.tagName) || event.target.classList.contains("terminal");
	const filter = document.querySelector(".filter");

	if (event.key === "Escape" && phone.matches) {
		event.target.closest(".menu details")?.querySelector("summary").focus();
		resetMenu();
	}
	if (event.key === "/" && !typing && page.isConnected && !document.querySelector("dialog")) {
		event.preventDefault();
		if (filter) filter.focus();
		else location.hash = "#/search";
	}
});
if (localStorage.getItem("theme")) document.documentElement.dataset.theme = localStorage.getItem("theme");
replace(document.body, loading());
openPage().catch((e) => replace(document.body, h("p", { className: "card login" }, e.message)));
