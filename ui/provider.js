// SPDX-License-Identifier: Apache-2.0
// Login at an OpenID provider: the authorization code flow of a public client, with PKCE (RFC 7636). The masters verify the token.
const PENDING = "pending login";

function base64url(bytes) {
	return btoa(String.fromCharCode(...new Uint8Array(bytes))).replaceAll("+", "-").replaceAll("/", "_").replace(/=+$/, "");
}

function randomText() {
	return base64url(crypto.getRandomValues(new Uint8Array(32)));
}

async function fetchJSON(url, options) {
	const response = await fetch(url, options).catch(() => { throw new Error(`${url} cannot be reached, or does not allow this page's origin.`); });
	const body = await response.json().catch(() => ({}));

	if (!response.ok) throw new Error(`${url}: ${body?.error_description || body?.error || response.status}`);
	return body;
}

// The setting dashboard-login, or null.
export function findProvider() {
	return fetchJSON("/ui/provider");
}

// Leaves the page.
export async function beginLogin({ issuer, clientID, scopes = ["email", "profile"] }) {
	const found = await fetchJSON(`${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`);
	const url = new URL(found.authorization_endpoint);
	const client = { client_id: clientID, redirect_uri: `${location.origin}/ui/` };
	const pending = { client, state: randomText(), nonce: randomText(), verifier: randomText(), endpoint: found.token_endpoint, page: location.hash };
	const query = { ...client, response_type: "code", scope: [...new Set(["openid", ...scopes])].join(" "), state: pending.state, nonce: pending.nonce,
		code_challenge_method: "S256", code_challenge: base64url(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(pending.verifier))) };

	if (found.issuer !== issuer || url.protocol !== "https:") throw new Error("The provider names another issuer, or a login without https.");
	for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
	sessionStorage.setItem(PENDING, JSON.stringify(pending));
	location.assign(url);
}

// Returns the ID token if the browser has just come back from the provider, else "".
export async function finishLogin() {
	const query = new URLSearchParams(location.search);
	const pending = JSON.parse(sessionStorage.getItem(PENDING));

	if (!query.has("state")) return "";
	sessionStorage.removeItem(PENDING);
	history.replaceState(null, "", `/ui/${pending?.page || ""}`);
	if (query.get("state") !== pending?.state) throw new Error("This login was not started in this tab.");
	if (query.has("error")) throw new Error(`The provider refuses: ${query.get("error_description") || query.get("error")}`);
	const body = new URLSearchParams({ ...pending.client, grant_type: "authorization_code", code: query.get("code"), code_verifier: pending.verifier });
	const token = (await fetchJSON(pending.endpoint, { method: "POST", body })).id_token;

	if (!token || JSON.parse(atob(token.split(".")[1].replaceAll("-", "+").replaceAll("_", "/"))).nonce !== pending.nonce) throw new Error("The provider sent no ID token for this login.");
	return token;
}
