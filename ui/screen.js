// SPDX-License-Identifier: Apache-2.0
// The screen of a terminal: interprets the control sequences that xterm defines and shells, editors and pagers use (ECMA-48, DEC VT100).
import { h, replace } from "./dom.js";

const HISTORY_MAX = 2000;
const PLAIN = { fg: null, bg: null, bold: false, dim: false, italic: false, underline: false, inverse: false };
const lineChars = { j: "┘", k: "┐", l: "┌", m: "└", n: "┼", q: "─", t: "├", u: "┤", v: "┴", w: "┬", x: "│" };

// Colour 0 to 15 by classes of the style sheet; the others of the 256 are values.
function colour(n) {
	if (n < 16) return n;
	if (n >= 232) return `rgb(${Array(3).fill(8 + (n - 232) * 10).join(",")})`;
	n -= 16;
	return `rgb(${[Math.floor(n / 36), Math.floor(n / 6) % 6, n % 6].map((v) => (v ? 55 + v * 40 : 0)).join(",")})`;
}

// The style after the sequence SGR with these numbers.
function nextStyle(style, numbers) {
	const s = { ...style };

	for (let i = 0; i < numbers.length; i++) {
		const n = numbers[i];

		if (n === 0) Object.assign(s, PLAIN);
		else if (n === 1) s.bold = true;
		else if (n === 2) s.dim = true;
		else if (n === 3) s.italic = true;
		else if (n === 4) s.underline = true;
		else if (n === 7) s.inverse = true;
		else if (n === 22) s.bold = s.dim = false;
		else if (n === 23) s.italic = false;
		else if (n === 24) s.underline = false;
		else if (n === 27) s.inverse = false;
		else if (n >= 30 && n < 38) s.fg = n - 30;
		else if (n >= 40 && n < 48) s.bg = n - 40;
		else if (n >= 90 && n < 98) s.fg = n - 82;
		else if (n >= 100 && n < 108) s.bg = n - 92;
		else if (n === 39) s.fg = null;
		else if (n === 49) s.bg = null;
		else if (n === 38 || n === 48) {
			const value = numbers[i + 1] === 5 ? colour(numbers[i + 2]) : `rgb(${numbers.slice(i + 2, i + 5).join(",")})`;

			s[n === 38 ? "fg" : "bg"] = value;
			i += numbers[i + 1] === 5 ? 2 : 4;
		}
	}
	return s;
}

function span(text, s) {
	if (s === PLAIN) return text;
	const [fg, bg] = s.inverse ? [s.bg == null ? "bg" : s.bg, s.fg == null ? "fg" : s.fg] : [s.fg, s.bg];
	const names = ["bold", "dim", "italic", "underline"].filter((name) => s[name]).map((name) => `t-${name}`);
	const element = h("span", {}, text);

	if (typeof fg === "string" && fg.startsWith("rgb")) element.style.color = fg;
	else if (fg != null) names.push(`t-fg-${fg}`);
	if (typeof bg === "string" && bg.startsWith("rgb")) element.style.backgroundColor = bg;
	else if (bg != null) names.push(`t-bg-${bg}`);
	element.className = names.join(" ");
	return element;
}

// A line of a log in its colours; other control sequences are left out.
export function styledText(line) {
	let style = PLAIN;

	return line.split(/(\x1b\[[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b]*(?:\x07|\x1b\\)|[\x00-\x08\x0b-\x1f])/).map((part, i) => {
		if (i % 2 === 0) return part && span(part, style);
		if (/^\x1b\[[0-9;:]*m$/.test(part)) style = nextStyle(style, part.slice(2, -1).split(/[;:]/).map(Number));
		return null;
	});
}

export class Screen {
	constructor(columns, rows, reply) {
		this.reply = reply;
		this.columns = columns;
		this.rows = rows;
		this.reset();
	}

	reset() {
		this.passed = []; // Lines that left the screen at its top since it was drawn.
		this.past = h("div");
		this.style = PLAIN;
		this.x = this.y = 0;
		this.top = 0;
		this.bottom = this.rows - 1;
		this.saved = { x: 0, y: 0, style: PLAIN };
		this.main = null; // The lines of the main screen while the alternate one is shown.
		this.cursor = this.wraps = true;
		this.applicationKeys = this.bracketedPaste = this.lineDrawing = this.wrapNext = false;
		this.rest = "";
		this.lines = this.emptyLines(this.rows);
	}

	emptyLine() {
		return Array.from({ length: this.columns }, () => ({ c: " ", s: PLAIN }));
	}

	emptyLines(n) {
		return Array.from({ length: n }, () => this.emptyLine());
	}

	resize(columns, rows) {
		const fit = (lines) => {
			for (const line of lines) {
				while (line.length < columns) line.push({ c: " ", s: PLAIN });
				line.length = columns;
			}
			while (lines.length > rows && this.y < lines.length - 1) lines.pop();
			while (lines.length > rows) {
				const line = lines.shift();

				if (!this.main) this.passed.push(line);
				this.y--;
			}
			while (lines.length < rows) lines.push(this.emptyLine());
		};

		this.columns = columns;
		this.rows = rows;
		fit(this.lines);
		if (this.main) fit(this.main);
		this.top = 0;
		this.bottom = rows - 1;
		this.move(this.x, this.y);
	}

	move(x, y) {
		this.x = Math.max(0, Math.min(x, this.columns - 1));
		this.y = Math.max(0, Math.min(y, this.rows - 1));
		this.wrapNext = false;
	}

	scroll(n) {
		for (; n > 0; n--) {
			const [line] = this.lines.splice(this.top, 1);

			if (this.top === 0 && !this.main) this.passed.push(line);
			if (this.passed.length > HISTORY_MAX) this.passed.shift();
			this.lines.splice(this.bottom, 0, this.emptyLine());
		}
		for (; n < 0; n++) {
			this.lines.splice(this.bottom, 1);
			this.lines.splice(this.top, 0, this.emptyLine());
		}
	}

	newLine() {
		if (this.y === this.bottom) this.scroll(1);
		else this.move(this.x, this.y + 1);
	}

	put(c) {
		if (this.wrapNext) {
			this.x = 0;
			this.wrapNext = false;
			this.newLine();
		}
		this.lines[this.y][this.x] = { c: (this.lineDrawing && lineChars[c]) || c, s: this.style };
		if (this.x < this.columns - 1) this.x++;
		else this.wrapNext = this.wraps;
	}

	write(text) {
		text = this.rest + text;
		this.rest = "";
		for (let i = 0; i < text.length; i++) {
			const c = text[i];

			if (c === "\x1b") {
				const length = this.escape(text.slice(i, i + 4096));

				if (length === 0) { // It is incomplete: the rest comes with the next part.
					this.rest = text.slice(i);
					return;
				}
				i += length - 1;
			} else if (c === "\r") this.move(0, this.y);
			else if (c === "\n" || c === "\v" || c === "\f") this.newLine();
			else if (c === "\b") this.move(this.x - 1, this.y);
			else if (c === "\t") this.move((this.x | 7) + 1, this.y);
			else if (c === "\x0e") this.lineDrawing = true;
			else if (c === "\x0f") this.lineDrawing = false;
			else if (c >= " " && c !== "\x7f") {
				const whole = String.fromCodePoint(text.codePointAt(i));

				this.put(whole);
				i += whole.length - 1;
			}
		}
	}

	// Returns the length of the sequence at the start of the text; 0: it is incomplete.
	escape(text) {
		let found = /^\x1b\[([?>=!]?)([0-9;:]*)([ "'$]?)([@-~])/.exec(text);

		if (found) {
			this.control(found[1] + found[3], found[2].split(/[;:]/).map(Number), found[4]);
			return found[0].length;
		}
		// Titles and other texts for the terminal itself.
		found = /^\x1b[\]P^_][^\x07\x1b]*(\x07|\x1b\\)/.exec(text) || /^\x1b[()*+](.)/.exec(text) || /^\x1b[^[\]P^_()*+]/.exec(text);
		if (!found) return text.length >= 4096 ? 1 : 0;
		if (text[1] === "(") this.lineDrawing = found[1] === "0";
		else if (text[1] === "7") this.saved = { x: this.x, y: this.y, style: this.style };
		else if (text[1] === "8") this.restore();
		else if (text[1] === "D") this.newLine();
		else if (text[1] === "E") { this.move(0, this.y); this.newLine(); }
		else if (text[1] === "M") { if (this.y === this.top) this.scroll(-1); else this.move(this.x, this.y - 1); }
		else if (text[1] === "c") this.reset();
		return found[0].length;
	}

	restore() {
		this.style = this.saved.style;
		this.move(this.saved.x, this.saved.y);
	}

	control(mark, numbers, name) {
		const n = Math.max(numbers[0], 1), line = this.lines[this.y], blank = () => ({ c: " ", s: PLAIN });

		if (mark === "?") {
			if (name === "h" || name === "l") numbers.forEach((mode) => this.setMode(mode, name === "h"));
			return;
		}
		if (mark) return;
		switch (name) {
		case "A": this.move(this.x, this.y - n); break;
		case "B": case "e": this.move(this.x, this.y + n); break;
		case "C": case "a": this.move(this.x + n, this.y); break;
		case "D": this.move(this.x - n, this.y); break;
		case "E": this.move(0, this.y + n); break;
		case "F": this.move(0, this.y - n); break;
		case "G": case "`": this.move(n - 1, this.y); break;
		case "d": this.move(this.x, n - 1); break;
		case "H": case "f": this.move(Math.max(numbers[1] || 0, 1) - 1, n - 1); break;
		case "J": this.eraseScreen(numbers[0]); break;
		case "K": line.forEach((_, i) => { if (numbers[0] === 2 || (numbers[0] === 1 ? i <= this.x : i >= this.x)) line[i] = blank(); }); break;
		case "X": for (let i = this.x; i < Math.min(this.x + n, this.columns); i++) line[i] = blank(); break;
		case "P": line.splice(this.x, n); while (line.length < this.columns) line.push(blank()); break;
		case "@": for (let i = 0; i < Math.min(n, this.columns); i++) line.splice(this.x, 0, blank()); line.length = this.columns; break;
		case "L": case "M": this.shiftLines(name === "L" ? -n : n); break;
		case "S": this.scroll(Math.min(n, this.rows)); break;
		case "T": this.scroll(-Math.min(n, this.rows)); break;
		case "r":
			this.top = Math.min(n - 1, this.rows - 1);
			this.bottom = Math.min(numbers[1] || this.rows, this.rows) - 1;
			this.move(0, 0);
			break;
		case "s": this.saved = { x: this.x, y: this.y, style: this.style }; break;
		case "u": this.restore(); break;
		case "m": this.style = nextStyle(this.style, numbers); break;
		case "n": if (numbers[0] === 6) this.reply(`\x1b[${this.y + 1};${this.x + 1}R`); break;
		case "c": this.reply("\x1b[?6c"); break;
		}
	}

	// Inserts (n < 0) or deletes lines at the cursor, inside of the scrolled region.
	shiftLines(n) {
		const top = this.top, alternate = this.main;

		if (this.y < top || this.y > this.bottom) return;
		this.top = this.y;
		this.main = alternate || []; // Deleted lines are no history.
		this.scroll(Math.max(-this.rows, Math.min(n, this.rows)));
		this.main = alternate;
		this.top = top;
	}

	eraseScreen(part) {
		this.lines.forEach((line, y) => line.forEach((_, x) => {
			const before = y < this.y || (y === this.y && x <= this.x), after = y > this.y || (y === this.y && x >= this.x);

			if (part >= 2 || (part === 1 ? before : after)) line[x] = { c: " ", s: PLAIN };
		}));
		if (part === 3) {
			this.passed = [];
			this.past.replaceChildren();
		}
	}

	setMode(mode, on) {
		if (mode === 1) this.applicationKeys = on;
		else if (mode === 7) this.wraps = on;
		else if (mode === 25) this.cursor = on;
		else if (mode === 2004) this.bracketedPaste = on;
		else if ([47, 1047, 1049].includes(mode) && on !== !!this.main) {
			if (on) {
				this.saved = { x: this.x, y: this.y, style: this.style };
				this.main = this.lines;
				this.lines = this.emptyLines(this.rows);
			} else {
				this.lines = this.main;
				this.main = null;
				this.restore();
			}
		}
	}

	// ---- drawing ----

	drawLine(line, cursorAt) {
		const parts = [];
		let end = line.length, text = "", style = PLAIN;

		while (end > 0 && end - 1 !== cursorAt && line[end - 1].c === " " && line[end - 1].s === PLAIN) end--;
		for (let x = 0; x < end; x++) {
			if (line[x].s !== style || x === cursorAt || x - 1 === cursorAt) {
				if (text) parts.push(x - 1 === cursorAt ? h("span", { className: "cursor" }, span(text, style)) : span(text, style));
				text = "";
				style = line[x].s;
			}
			text += line[x].c;
		}
		if (text) parts.push(end - 1 === cursorAt ? h("span", { className: "cursor" }, span(text, style)) : span(text, style));
		return h("div", {}, parts, parts.length === 0 && "\n");
	}

	draw(view) {
		const atEnd = view.scrollTop + view.clientHeight >= view.scrollHeight - 40;

		this.drawing = false;
		this.past.append(...this.passed.map((line) => this.drawLine(line, -1)));
		while (this.past.childElementCount > HISTORY_MAX) this.past.firstChild.remove();
		this.passed = [];
		this.past.hidden = !!this.main;
		if (view.firstChild !== this.past) replace(view, this.past, h("div"));
		replace(view.lastChild, this.lines.map((line, y) => this.drawLine(line, this.cursor && y === this.y ? this.x : -1)));
		if (atEnd) view.scrollTop = view.scrollHeight;
	}

	drawSoon(view) {
		if (!this.drawing) requestAnimationFrame(() => this.draw(view));
		this.drawing = true;
	}
}
