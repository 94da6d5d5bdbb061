// Rendering of a Diagram instead of a run. Its events are labeled operations, its arrows are given, and its axis
// preserves the order of times but not their distances.

const pointOf = (e) => diagram.points[e.index];
const columnX = (column) => x(column * diagram.column);
const BADGE = 8.5, FRAME = 18;

function paintDiagram(g) {
	paintTimes(g);
	g.save();
	g.beginPath();
	g.rect(stage.left, 0, stage.width - stage.left, stage.height);
	g.clip();
	for (const row of rows) paintSession(g, row);
	const links = diagram.arrows.filter((a) => !rows[events[a.From].node].hidden && !rows[events[a.To].node].hidden);
	const strong = links.filter((a) => a.Strong);
	if (shown.arrows) for (const a of links) if (!a.Strong) paintLink(g, a);
	for (const a of strong) paintLink(g, a);
	const taken = steps.map((e) => around(...place(e), 2 * BADGE, 2 * BADGE)); // occupied boxes, so that labels do not overlap
	const trail = strong.map(curveOf).flatMap(({ point }) => Array.from({ length: 64 }, (_, i) => around(...point(i / 64), 4, 4)));
	for (const e of steps) paintLabel(g, e, taken, trail);
	for (const a of strong) paintReason(g, a, taken);
	for (const e of events) if (!e.step) paintLabel(g, e, taken, trail);
	for (const row of rows) if (!row.hidden) paintSkipped(g, row, taken);
	for (const e of events) paintPoint(g, e);
	paintSteps(g);
	paintOpened(g);
	g.restore();
}

function paintTimes(g) {
	g.font = fonts.small;
	const taken = [], written = new Set();
	for (const e of [...steps, ...events]) {
		const text = pointOf(e).Time, px = x(e.at);
		if (!text || written.has(text) || px < stage.left + 20 || !claim(taken, around(px, 0, widthOf(g, text) + 16, 1))) continue;
		written.add(text);
		g.fillStyle = ink.rule;
		g.fillRect(Math.round(px), AXIS - 6, 1, stage.height - AXIS + 6);
		g.fillStyle = ink.muted;
		g.fillText(text, px - widthOf(g, text) / 2, 14);
	}
}

// paintSession draws a session's line, dotted where operations are omitted, with its transaction frames and duration
// bars.
function paintSession(g, row) {
	const y = Math.round(row.y) + 0.5, frames = new Map();
	for (const e of row.hidden ? [] : row.events) {
		const group = pointOf(e).Group;
		if (group) frames.set(group, [frames.get(group)?.[0] ?? x(e.at), x(e.at)]);
	}
	g.strokeStyle = ink.line;
	g.lineWidth = 1;
	for (const [from, until] of frames.values()) {
		g.fillStyle = ink.raised;
		g.beginPath();
		g.roundRect(from - FRAME, y - 13, until - from + 2 * FRAME, 26, 13);
		g.fill();
		g.stroke();
	}
	const stroke = (from, until, dotted) => {
		g.strokeStyle = ink.line;
		g.lineWidth = dotted || row.hidden ? 1 : 1.5;
		g.setLineDash(dotted ? [1, 5] : []);
		g.beginPath();
		g.moveTo(from, y);
		g.lineTo(until, y);
		g.stroke();
		g.setLineDash([]);
	};
	const bars = new Map(); // the operations of a transaction may share one bar
	let before = x(0);
	for (const e of row.events) {
		const p = pointOf(e), px = x(e.at);
		stroke(before, px, p.Skipped > 0);
		before = px;
		if (p.Until > p.From && !row.hidden && (e.step || !bars.has(p.Until))) bars.set(p.Until, p);
	}
	g.globalAlpha = 0.3;
	for (const p of bars.values()) {
		g.fillStyle = p.Step ? ink.strong : ink.arrow;
		g.fillRect(columnX(p.From), y - 4, columnX(p.Until) - columnX(p.From), 8);
	}
	g.globalAlpha = 1;
	g.fillStyle = ink.rule;
	g.fillRect(before, y - 0.5, x(run.until) - before, 1);
}

// curveOf returns the points of an arrow, for t from 0 to 1. Arrows that go back in time are bent, so that cycles
// are visible. So are arrows within one session, unless Along is set, and strong arrows that would cross a step.
function curveOf(a) {
	const [x0, y0] = place(events[a.From]), [x1, y1] = place(events[a.To]);
	const length = Math.hypot(x1 - x0, y1 - y0) || 1, level = y0 === y1;
	const mutual = !level && diagram.arrows.some((b) => b.From === a.To && b.To === a.From);
	const bow = Math.min(70 + length * 0.2, level ? rows[events[a.To].node].height * 0.9 : 100);
	const blocked = a.Strong && !level && steps.map(place).some(([px, py]) =>
		(py - y0) * (py - y1) < 0 && Math.abs((px - x0) * (y1 - y0) - (py - y0) * (x1 - x0)) < BADGE * length);
	const bend = x1 < x0 || mutual || blocked ? bow : !level || a.Along ? 0 : a.Strong && !a.Dashed ? bow : -bow;
	const cx = (x0 + x1) / 2 + (y1 - y0) / length * bend, cy = (y0 + y1) / 2 - (x1 - x0) / length * bend;
	const point = (t) => [(1 - t) ** 2 * x0 + 2 * t * (1 - t) * cx + t * t * x1, (1 - t) ** 2 * y0 + 2 * t * (1 - t) * cy + t * t * y1];
	return { point, level: level && !bend, pace: 2 * Math.hypot(x1 - cx, y1 - cy) || 1 }; // pixels per t, at its end
}

function paintLink(g, a) {
	const { point, pace } = curveOf(a), size = a.Strong ? 11 : 8, end = events[a.To];
	const tip = Math.max(0, 1 - (end.step ? BADGE + 2 : 4) / pace), neck = Math.max(0, tip - (size - 1) / pace);
	const touched = [opened, hovered].some((e) => e === end || e === events[a.From]);
	g.strokeStyle = g.fillStyle = a.Strong ? ink.strong : touched ? ink.ink : ink.arrow;
	g.lineWidth = !a.Strong ? 1 : a.Dashed ? 2 : 3;
	g.globalAlpha = a.Strong || touched ? 1 : 0.6;
	g.setLineDash(a.Dashed ? [7, 5] : []);
	g.beginPath();
	for (let i = 0; i <= 32; i++) g.lineTo(...point(neck * i / 32));
	g.stroke();
	g.setLineDash([]);
	const [x0, y0] = point(tip - 2 * size / pace), [x1, y1] = point(tip);
	g.beginPath();
	head(g, x0, y0, x1, y1, size);
	g.fill();
	g.globalAlpha = 1;
}

// paintReason labels a strong arrow, as close to its middle as there is room.
function paintReason(g, a, taken) {
	const { point, level } = curveOf(a);
	g.font = fonts.small;
	const width = widthOf(g, a.Text);
	for (const t of [0.5, 0.4, 0.6, 0.3, 0.7, 0.2, 0.8]) {
		const [px, py] = point(t), y = level ? py + 17 : py;
		if (!claim(taken, around(px, y, width + 4, 13))) continue;
		g.fillStyle = ink.paper;
		if (!level) g.fillRect(px - width / 2, y - 7, width, 14);
		return write(g, a.Text, px - width / 2, y + 4, ink.strong);
	}
}

// paintLabel labels an operation above or below its point, wherever fewer strong arrows pass.
function paintLabel(g, e, taken, trail) {
	if (rows[e.node].hidden) return;
	const p = pointOf(e), [px, py] = place(e), font = e.step ? fonts.bold : fonts.small;
	g.font = font;
	const text = fit(g, p.Text, Math.max(e.step ? 130 : 90, scale() * diagram.column - 8));
	const lines = rows[e.node].height < 48 ? [`${p.Verb} ${text}`] : [p.Verb, text];
	const width = Math.max(...lines.map((line) => widthOf(g, line))), height = lines.length * 13;
	const crossings = (box) => trail.filter((spot) => meets(box, spot)).length;
	const box = [-1, 1].map((side) => around(px, py + side * (15 + height / 2), width + 6, height))
		.sort((a, b) => crossings(a) - crossings(b)).find((box) => claim(taken, box));
	if (box) lines.forEach((line, i) => write(g, line, px - widthOf(g, line) / 2, box.y + 10 + i * 13, e.step ? ink.ink : ink.muted));
}

// paintSkipped shows the number of omitted operations, if there is room.
function paintSkipped(g, row, taken) {
	g.font = fonts.small;
	row.events.forEach((e, i) => {
		const skipped = pointOf(e).Skipped, from = x(row.events[i - 1]?.at ?? 0), middle = (from + x(e.at)) / 2;
		const text = `${skipped.toLocaleString("en")} more`, width = widthOf(g, text);
		if (!skipped || width + 16 > x(e.at) - from) return;
		const y = [row.y + 9, row.y - 9].find((y) => claim(taken, around(middle, y, width, 10)));
		if (y) write(g, text, middle - width / 2, y + 4, ink.muted);
	});
}

function paintPoint(g, e) {
	const [px, py] = place(e), unsure = pointOf(e).Unsure;
	g.beginPath();
	g.arc(px, py, e.step ? BADGE + (unsure ? 3.5 : 0) : unsure ? 3.5 : 2.5, 0, 7);
	g.strokeStyle = e.step ? ink.strong : ink.muted;
	g.fillStyle = unsure ? ink.paper : ink.muted;
	g.lineWidth = 1.5;
	g.fill();
	g.stroke();
	if (!matches.includes(e)) return;
	g.strokeStyle = ink.ink;
	g.beginPath();
	g.arc(px, py, e.step ? 14 : 7, 0, 7);
	g.stroke();
}

const around = (px, py, width = 0, height = 0) => ({ x: px - width / 2, y: py - height / 2, width, height });

// claim reserves a box and returns true, unless it overlaps a reserved one.
function claim(taken, box) {
	return !taken.some((other) => meets(box, other)) && taken.push(box) > 0;
}

function aboutPoint(e) {
	const ends = (from, to) => diagram.arrows.filter((a) => a[from] === e.index).map((a) => entry(events[a[to]], undefined, `${events[a[to]].text} (${a.Text})`));
	const part = (headline, entries) => entries.length ? [make("h2", {}, headline), list(entries)] : [];
	return [
		make("h2", {}, "Operation"), make("h3", {}, title(e)), make("p", { className: "said" }, e.text),
		make("dl", {}, ...(pointOf(e).Facts ?? []).flatMap(([term, text]) => [make("dt", {}, term), make("dd", {}, text)])),
		...part("Comes after", ends("To", "From")), ...part("Comes before", ends("From", "To")),
	];
}

function diagramLegend() {
	const has = (field) => diagram.points.some((p) => p[field]);
	return [
		["arrows", "is read by", (g) => { g.moveTo(1, 7); g.lineTo(20, 7); head(g, 1, 7, 22, 7, 8); }],
		has("Until") && [null, "request to response", (g) => { g.globalAlpha = 0.3; g.rect(1, 4, 24, 6); }],
		has("Group") && [null, "transaction", (g) => { g.fillStyle = ink.raised; g.roundRect(1, 1, 24, 12, 6); }],
		has("Unsure") && [null, "outcome unknown", (g) => { g.fillStyle = ink.paper; g.arc(13, 7, 4, 0, 7); }],
		has("Skipped") && [null, "omitted", (g) => { g.setLineDash([1, 4]); g.moveTo(1, 7); g.lineTo(25, 7); }],
		[null, "the witness", null],
	].filter(Boolean);
}

// witnessRange returns the initial view: the whole diagram if its labels fit, or else the witness with a margin.
function witnessRange() {
	if (!steps.length || run.until <= 16 * diagram.column) return whole;
	const times = steps.map((e) => e.at), from = Math.min(...times), until = Math.max(...times);
	const room = Math.max(diagram.column, (14 * diagram.column - (until - from)) / 2);
	return { from: from - room, until: until + room };
}

// beginDiagram relabels the buttons for a diagram and adds the explanation below it.
function beginDiagram() {
	for (const [id, text, help] of [
		["all", "All", "Show the whole diagram (0)"], ["way", "Witness", "Show the witness (F)"],
		["involved", "Involved sessions", "Hide the sessions that are not part of the witness (I)"],
	]) Object.assign($(id), { textContent: text, title: help });
	for (const e of steps) rows[e.node].weight = 1.8;
	if (diagram.story) $("plot").append(make("pre", { id: "words", tabIndex: 0 }, diagram.story));
}
