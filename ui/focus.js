// SPDX-License-Identifier: Apache-2.0
// Where the keyboard's focus goes when the browser would lose it: in dialogs, and when a page is drawn again.

// Browsers also stop at an element that scrolls.
function isTabStop(element) {
	const scrolls = element.scrollHeight > element.clientHeight && getComputedStyle(element).overflowY === "auto";

	return (element.tabIndex >= 0 || scrolls) && !element.disabled && element.checkVisibility();
}

// A modal dialog keeps Tab out of the page, but not out of the browser's own controls.
function cycleInDialog(event) {
	const dialog = event.key === "Tab" && document.querySelector("dialog[open]");

	if (!dialog) return;
	const stops = [...dialog.querySelectorAll("*")].filter(isTabStop);

	if (event.shiftKey) stops.reverse();
	if (stops.includes(document.activeElement) && document.activeElement !== stops.at(-1)) return;
	event.preventDefault();
	stops[0]?.focus();
}

// A closed dialog returns the focus to its opener. If that is gone, `fallback` gets it.
export function keepFocusInDialogs(fallback) {
	addEventListener("keydown", cycleInDialog);
	addEventListener("close", () => {
		if (document.activeElement.matches("body, dialog *")) fallback.focus({ preventScroll: true });
	}, true);
}

// Call this before `page` gets new content. The focus waits on the page itself, so that Tab continues there and not in
// the rest of the menu. If a tab, action or field had it, it returns to its like as soon as that is drawn.
export function carryFocus(page, signal) {
	const CARRIED = ".tabs a, .buttons button, header input";
	// "Uncordon" is the like of "Cordon".
	const nameOf = (element) => element.ariaLabel || element.textContent.replace(/^Un/, "").toLowerCase();
	const name = document.activeElement.matches(CARRIED) && nameOf(document.activeElement);
	const observer = new MutationObserver(() => {
		const successor = [...page.querySelectorAll(CARRIED)].find((element) => nameOf(element) === name);

		if (document.activeElement === page) successor?.focus({ preventScroll: true });
		if (document.activeElement !== page) observer.disconnect();
	});

	page.focus({ preventScroll: true });
	if (name) observer.observe(page, { childList: true, subtree: true });
	signal.addEventListener("abort", () => observer.disconnect());
}
