// SPDX-License-Identifier: Apache-2.0
// Text that was typed into an editor and not yet sent. Drafts are kept in the browser's session storage, so they
// outlast a reload. Browsers write that storage to disk, so confidential drafts stay in memory, as do those for which
// it has no room; the browser then asks before it leaves the page.

const PREFIX = "draft of ", OWNER = "owner of drafts";
const inMemory = new Map();

export function loadDraft(name) {
	return inMemory.get(name) ?? JSON.parse(sessionStorage.getItem(PREFIX + name));
}

export function dropDraft(name) {
	inMemory.delete(name);
	sessionStorage.removeItem(PREFIX + name);
}

// Returns whether the draft outlasts a reload.
export function saveDraft(name, draft, isConfidential) {
	dropDraft(name);
	try {
		if (!isConfidential) sessionStorage.setItem(PREFIX + name, JSON.stringify(draft));
	} catch {
		inMemory.set(name, draft);
	}
	if (isConfidential) inMemory.set(name, draft);
	return !inMemory.has(name);
}

// Drops all drafts unless they are this user's; "" is nobody. A new token for the same user keeps them.
export function keepDraftsOf(user) {
	if (sessionStorage.getItem(OWNER) === user) return;
	inMemory.clear();
	for (const key of Object.keys(sessionStorage)) {
		if (key.startsWith(PREFIX)) sessionStorage.removeItem(key);
	}
	sessionStorage.setItem(OWNER, user);
}

addEventListener("beforeunload", (event) => {
	if (inMemory.size > 0) event.preventDefault();
});
