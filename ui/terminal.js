// SPDX-License-Identifier: Apache-2.0
// A shell in a container, over the protocol v5.channel.k8s.io: the first byte of each message is its channel.
import { openSocket } from "./api.js";
import { h, replace } from "./dom.js";
import { containerChoice } from "./logs.js";
import { Screen } from "./screen.js";

const STDIN = 0, STDOUT = 1, STDERR = 2, ERROR = 3, RESIZE = 4;
const SHELL = ["/bin/sh", "-c", "export TERM=xterm-256color; command -v bash >/dev/null 2>&1 && exec bash; exec sh"];

const keys = { Enter: "\r", Backspace: "\x7f", Tab: "\t", Escape: "\x1b", ArrowUp: "\x1b[A", ArrowDown: "\x1b[B", ArrowRight: "\x1b[C", ArrowLeft: "\x1b[D",
	Home: "\x1b[H", End: "\x1b[F", PageUp: "\x1b[5~", PageDown: "\x1b[6~", Insert: "\x1b[2~", Delete: "\x1b[3~",
	F1: "\x1bOP", F2: "\x1bOQ", F3: "\x1bOR", F4: "\x1bOS", F5: "\x1b[15~", F6: "\x1b[17~", F7: "\x1b[18~", F8: "\x1b[19~", F9: "\x1b[20~", F10: "\x1b[21~" };

// What a terminal sends for a key; "" for keys that the browser keeps.
function keyText(event, screen) {
	if (event.metaKey || (event.shiftKey && event.key === "Tab")) return "";
	if (event.getModifierState("AltGraph")) return event.key.length === 1 ? event.key : "";
	if (event.ctrlKey && !event.altKey) {
		if (event.shiftKey) return "";
		const code = event.key.length === 1 ? event.key.toUpperCase().charCodeAt(0) : 0;

		return event.key === " " ? "\0" : code >= 0x40 && code < 0x60 ? String.fromCharCode(code - 0x40) : "";
	}
	const text = keys[event.key] || (event.key.length === 1 ? event.key : "");

	if (screen.applicationKeys && /^\x1b\[[A-DHF]$/.test(text)) return `\x1bO${text[2]}`;
	return event.altKey && text ? `\x1b${text}` : text;
}

export async function showTerminal(body, { signal, path, object }) {
	const view = h("pre", { className: "terminal", tabIndex: -1 });
	// Input methods and dead keys only write into a field. This one has the focus, except while text is selected.
	const field = h("textarea", { ariaLabel: "Terminal", autocapitalize: "off", autocomplete: "off",
		spellcheck: false });
	const frame = h("div", { className: "terminal-frame" }, field, view);
	const hint = h("p", { className: "dim keys" },
		"Shift+Tab leaves the terminal. Shift+PageUp and PageDown scroll.");
	const state = h("span", { className: "dim", role: "status" });
	const choice = containerChoice(object, connect);
	const encoder = new TextEncoder();
	let socket, screen, decoder;

	function sendTo(channel, text) {
		const data = encoder.encode(text), message = new Uint8Array(data.length + 1);

		message[0] = channel;
		message.set(data, 1);
		if (socket && socket.readyState === WebSocket.OPEN) socket.send(message);
	}
	function resize() {
		const letters = h("span", {}, "M".repeat(100)), probe = h("div", {}, letters);

		view.append(probe);
		const columns = Math.max(20, Math.floor((view.clientWidth - 16) / (letters.getBoundingClientRect().width / 100)));
		const rows = Math.max(5, Math.floor((view.clientHeight - 16) / probe.getBoundingClientRect().height));

		probe.remove();
		screen.resize(columns, rows);
		screen.draw(view);
		sendTo(RESIZE, JSON.stringify({ Width: columns, Height: rows }));
	}
	function connect() {
		const query = new URLSearchParams({ container: choice.querySelector("select").value, stdin: "true", stdout: "true", stderr: "false", tty: "true" });

		if (socket) socket.close();
		SHELL.forEach((word) => query.append("command", word));
		decoder = new TextDecoder();
		screen = new Screen(80, 24, (text) => sendTo(STDIN, text));
		const mine = socket = openSocket(`${path}/exec?${query}`, "v5.channel.k8s.io");

		mine.binaryType = "arraybuffer";
		state.textContent = "connecting";
		mine.onopen = () => { state.textContent = ""; resize(); field.focus(); };
		mine.onmessage = ({ data }) => {
			const message = new Uint8Array(data);

			if (mine !== socket) return;
			if (message[0] === STDOUT || message[0] === STDERR) {
				screen.write(decoder.decode(message.subarray(1), { stream: true }));
				screen.drawSoon(view);
			} else if (message[0] === ERROR) {
				const status = JSON.parse(new TextDecoder().decode(message.subarray(1)));

				state.textContent = status.status === "Success" ? "The shell has ended." : status.message;
			}
		};
		mine.onclose = () => { if (mine === socket) state.textContent ||= "The connection has ended."; };
	}

	function sendField() {
		if (field.value) sendTo(STDIN, field.value.replaceAll("\n", "\r"));
		field.value = field.className = "";
	}

	frame.addEventListener("keydown", (event) => {
		const text = keyText(event, screen), pages = event.shiftKey && { PageUp: -1, PageDown: 1 }[event.key];

		// 229: an input method has taken the key.
		if (!text || event.isComposing || event.keyCode === 229) return;
		if (!pages && socket.readyState !== WebSocket.OPEN) return;
		event.preventDefault();
		field.focus();
		if (pages) view.scrollTop += pages * view.clientHeight;
		else sendTo(STDIN, text);
	});
	field.addEventListener("compositionstart", () => {
		const cursor = (view.querySelector(".cursor") || view).getBoundingClientRect();
		const corner = frame.getBoundingClientRect();

		field.className = "composing";
		field.style.left = `${cursor.left - corner.left}px`;
		field.style.top = `${Math.min(cursor.top, corner.bottom - field.offsetHeight) - corner.top}px`;
	});
	field.addEventListener("compositionend", sendField);
	field.addEventListener("input", (event) => { if (!event.isComposing) sendField(); });
	view.addEventListener("click", () => { if (getSelection().isCollapsed) field.focus(); });
	frame.addEventListener("paste", (event) => {
		const text = event.clipboardData.getData("text").replace(/\r?\n/g, "\r");

		event.preventDefault();
		sendTo(STDIN, screen.bracketedPaste ? `\x1b[200~${text}\x1b[201~` : text);
	});
	// The keyboards of phones correct words, which suits a line better than single keys.
	const typed = h("input", { className: "phone-input", placeholder: "Type a command", ariaLabel: "Type a command",
		autocapitalize: "off", enterKeyHint: "send", onkeydown: (event) => {
			if (event.key !== "Enter" || event.isComposing) return;
			sendTo(STDIN, `${typed.value}\r`);
			typed.value = "";
		} });
	const observer = new ResizeObserver(() => { if (screen) resize(); });

	replace(body, h("div", { className: "bar" }, choice, h("button", { onclick: connect }, "Reconnect"), state),
		typed, frame, hint);
	connect();
	observer.observe(view);
	signal.addEventListener("abort", () => { observer.disconnect(); socket.close(); });
}
