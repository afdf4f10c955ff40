// SPDX-License-Identifier: Apache-2.0
// The difference of two texts by lines (Myers, "An O(ND) Difference Algorithm and Its Variations").

const CONTEXT_LINES = 3, EDITS_MAX = 1000;

// rounds[d][k + d]: how far in `a` a path with d edits gets on the diagonal k = x - y. Returns the diagonal before k.
function previousDiagonal(rounds, d, k) {
	const reach = (diagonal) => rounds[d - 1][diagonal + d - 1];

	return k === -d || (k !== d && reach(k - 1) < reach(k + 1)) ? k + 1 : k - 1;
}

// Where the d-th edit of the path on the diagonal k ends.
function afterEdit(rounds, d, k) {
	if (d === 0) return 0;
	const previous = previousDiagonal(rounds, d, k);

	return rounds[d - 1][previous + d - 1] + Number(previous < k);
}

function traceBack(rounds, a, b) {
	const lines = [];

	for (let d = rounds.length - 1, k = a.length - b.length; d >= 0; d--) {
		const start = afterEdit(rounds, d, k);

		for (let x = rounds[d][k + d]; x > start; x--) lines.push(` ${a[x - 1]}`);
		if (d === 0) break;
		const previous = previousDiagonal(rounds, d, k);

		lines.push(previous < k ? `-${a[start - 1]}` : `+${b[start - k - 1]}`);
		k = previous;
	}
	return lines.reverse();
}

// All lines, each behind " ", "-" or "+". Beyond EDITS_MAX, all of `a` is removed and all of `b` added.
function markLines(a, b) {
	const rounds = [];

	for (let d = 0; d <= EDITS_MAX; d++) {
		rounds.push(new Int32Array(2 * d + 1));
		for (let k = -d; k <= d; k += 2) {
			let x = afterEdit(rounds, d, k);

			while (x < a.length && a[x] === b[x - k]) x++;
			rounds[d][k + d] = x;
			if (x === a.length && x - k === b.length) return traceBack(rounds, a, b);
		}
	}
	return [...a.map((line) => `-${line}`), ...b.map((line) => `+${line}`)];
}

// The changed lines with their neighbours; "@@" stands for lines between those. "" for equal texts.
export function difference(before, after) {
	const lines = markLines(...[before, after].map((text) => text.replace(/\n$/, "").split("\n"))), shown = [];
	let last = -1;

	lines.forEach((line, i) => {
		const near = lines.slice(Math.max(i - CONTEXT_LINES, 0), i + CONTEXT_LINES + 1);

		if (near.every((other) => other[0] === " ")) return;
		if (last >= 0 && last < i - 1) shown.push("@@");
		shown.push(line);
		last = i;
	});
	return shown.join("\n");
}
