# SPDX-License-Identifier: Apache-2.0
"""The table and the chart. `results` has the figures of each side by key."""
import collections

Row = collections.namedtuple("Row", "label unit tripod k0s")
LABELS = {
    "memory": ("memory of a machine", "MiB"),
    "anonymous": ("without mapped files", "MiB"),
    "cpu": ("CPU at rest", "%"),
    "written": ("writes at rest", "kB/s"),
    "start": ("installed to ready", "s"),
    "outage-api": ("all lose power: API answers", "s"),
    "outage-request": ("all lose power: application answers", "s"),
    "failover": ("one loses power: all replicas", "s"),
    "tuned": ("the same, k0s tuned", "s"),
    "latency": ("mean pod latency", "s"),
    "churn": ("churn", "s"),
}
COLOURS = {"Tripod": "#0b6bcb", "k0s": "#a3a9b1"}
# The chart, in pixels.
WIDTH = 760
BARS_LEFT = 260
BAR_LENGTH = 410
BAR_HEIGHT = 14
ROW_HEIGHT = 38
GAP = 8


def list_rows(results):
    ours, theirs = results.get("tripod", {}), results.get("k0s", {})
    ours = ours | {"tuned": ours.get("failover")}  # Tripod keeps its defaults.
    rows = [Row(label, unit, ours.get(key), theirs.get(key)) for key, (label, unit) in LABELS.items()]
    return [row for row in rows if (row.tripod, row.k0s) != (None, None)]


def format_figure(value):
    if value is None:
        return ""
    return f"{value:,.0f}" if value >= 10 else f"{value:.1f}"


def format_table(results):
    lines = ["| | Tripod | k0s | ratio |", "|---|--:|--:|--:|"]
    for row in list_rows(results):
        ratio = row.k0s / row.tripod if row.tripod and row.k0s else None
        figures = " | ".join(map(format_figure, (row.tripod, row.k0s, ratio)))
        lines.append(f"| {row.label}, {row.unit} | {figures} |")
    return "\n".join(lines)


def draw_bar(x, y, length, side, text):
    return (f'<rect x="{x}" y="{y}" width="{length:.1f}" height="{BAR_HEIGHT - 1}" fill="{COLOURS[side]}"/>'
            f'<text x="{x + length + GAP:.1f}" y="{y + BAR_HEIGHT - 3}">{text}</text>')


def draw_label(y, text):
    return f'<text x="{BARS_LEFT - GAP}" y="{y}" text-anchor="end">{text}</text>'


def draw_chart(results):
    """An SVG image with a pair of bars for each row. Each pair has a linear scale of its own."""
    rows = [row for row in list_rows(results) if row.tripod is not None and row.k0s]
    height = (len(rows) + 1) * ROW_HEIGHT
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" font-family="sans-serif" font-size="13">',
             "<title>Three machines of Tripod and of k0s</title>", '<rect width="100%" height="100%" fill="white"/>',
             draw_label(GAP + BAR_HEIGHT - 3, "Shorter is better.")]
    for i, side in enumerate(COLOURS):
        parts.append(draw_bar(BARS_LEFT + i * BAR_LENGTH // 4, GAP, BAR_HEIGHT, side, side))
    for number, row in enumerate(rows, 1):
        top, scale = number * ROW_HEIGHT, BAR_LENGTH / max(row.tripod, row.k0s)
        parts.append(draw_label(top + BAR_HEIGHT + 4, row.label))
        for side, y, value in (("Tripod", top, row.tripod), ("k0s", top + BAR_HEIGHT, row.k0s)):
            parts.append(draw_bar(BARS_LEFT, y, value * scale, side, f"{format_figure(value)} {row.unit}"))
    return "\n".join([*parts, "</svg>\n"])
