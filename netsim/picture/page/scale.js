// The visible time range and the layout. Time runs to the right, and nodes from top to bottom. Times are in
// nanoseconds and positions in CSS pixels.

const whole = { from: -run.until * (focused ? 0.04 : 0.01) - 1000, until: run.until * (focused ? 1.15 : 1.02) + 1000 };
const view = { ...whole };
const stage = { width: 0, height: 0, left: 0, right: 16, top: 0, lane: 0 };
const AXIS = 26, NARROW = 14, LANES = 132;

// The events of a failure may be seconds apart and take milliseconds each. While folding is on, each idle period between
// them is drawn as if it took FOLD, so that all of them fit on one screen.
const moments = !focused ? [] : [
	violation.at, ...steps.slice(-12).flatMap((e) => isMessage(e) ? [e.sent, e.at] : [e.at]),
	...operations.flatMap((o) => [o.from, o.until, ...[...o.path, ...o.effects].map((e) => e.at).filter((at) => at <= violation.at)]),
	...(earlierFaults.length === recentFaults.length ? recentFaults.map((f) => f.from) : []),
	...changes.map((e) => e.at), ...missed.map((a) => a.sent),
].sort((a, b) => a - b);
const busy = moments.reduce((sum, at, i) => sum + Math.min(at - (moments[i - 1] ?? at), 4 * hop), 0);
const FOLD = Math.max(hop / 2, busy / 40), MARGIN = FOLD / 2;
const folds = moments.slice(1).map((at, i) => ({ from: moments[i] + MARGIN, until: at - MARGIN })).filter((f) => f.until - f.from > Math.max(3 * FOLD, 4 * hop));
let folding = focused;
const isFolded = (time) => folding && folds.some((f) => time > f.from && time < f.until);

// folded converts a time to a position on the folded axis, and unfolded converts it back.
function folded(time) {
	let position = time;
	if (folding) for (const f of folds) if (time > f.from) position -= (Math.min(time, f.until) - f.from) * (1 - FOLD / (f.until - f.from));
	return position;
}

function unfolded(position) {
	let time = position;
	if (folding) for (const f of folds) if (time > f.from) time += Math.min(time - f.from, FOLD) * ((f.until - f.from) / FOLD - 1);
	return time;
}

const scale = () => (stage.width - stage.left - stage.right) / (folded(view.until) - folded(view.from));
const x = (time) => stage.left + (folded(time) - folded(view.from)) * scale();
const timeAt = (px) => unfolded(folded(view.from) + (px - stage.left) / scale());

// show sets the visible range, clamped to the run and to at least 100 ns.
function show(from, until) {
	const length = Math.min(Math.max(until - from, 100), whole.until - whole.from);
	const middle = (from + until) / 2;
	view.from = Math.min(Math.max(middle - length / 2, whole.from), whole.until - length);
	view.until = view.from + length;
	repaint();
}

// zoom scales the view around the position px.
function zoom(factor, px = (stage.left + stage.width - stage.right) / 2) {
	const fixed = folded(timeAt(px)), length = folded(view.until) - folded(view.from);
	const next = Math.min(Math.max(length * factor, 100), folded(whole.until) - folded(whole.from));
	const before = (fixed - folded(view.from)) / length * next;
	show(unfolded(fixed - before), unfolded(fixed - before + next));
}

function pan(px) {
	const by = Math.max(folded(whole.from) - folded(view.from), Math.min(px / scale(), folded(whole.until) - folded(view.until)));
	show(unfolded(folded(view.from) + by), unfolded(folded(view.until) + by));
}

// glide is show with a short animation.
let gliding = 0;
function glide(from, until) {
	cancelAnimationFrame(gliding);
	if (matchMedia("(prefers-reduced-motion: reduce)").matches) return show(from, until);
	const start = performance.now(), a = { ...view };
	const move = (now) => {
		const t = Math.min(1, Math.max(0, (now - start) / 200)), eased = t * (2 - t);
		show(a.from + (from - a.from) * eased, a.until + (until - a.until) * eased);
		if (t < 1) gliding = requestAnimationFrame(move);
	};
	gliding = requestAnimationFrame(move);
}

// reveal scrolls to an event unless it is already visible.
function reveal(e) {
	const from = folded(view.from), length = folded(view.until) - from, at = folded(e.at);
	const first = isMessage(e) ? Math.max(folded(e.sent), at - length / 2) : at;
	if (first >= from + length * 0.02 && at <= from + length * 0.98) return repaint();
	glide(unfolded(at - length / 2), unfolded(at + length / 2));
}

// arrange positions the fault lanes and the rows. A hidden row stays as a narrow strip, so that it can be shown
// again.
function arrange(width, height) {
	stage.width = width;
	stage.height = height;
	stage.lane = lanes.length ? Math.min(19, (focused ? LANES / 2 : LANES) / lanes.length) : 0;
	stage.top = AXIS + lanes.length * stage.lane + (lanes.length ? 8 : 0);
	const hidden = rows.filter((row) => row.hidden).length, foot = run.gaps.length || focused ? 24 : 6; // room for labels
	const each = (height - stage.top - foot - hidden * NARROW) / Math.max(1, rows.reduce((sum, row) => sum + (row.hidden ? 0 : row.weight), 0));
	let y = stage.top;
	for (const row of rows) {
		row.height = row.hidden ? NARROW : each * row.weight;
		row.y = y + row.height / 2;
		y += row.height;
	}
}

const laneY = (f) => AXIS + f.lane * stage.lane;

// place returns an event's position: on its node's line, at the end of the stub of a dropped message, or in a
// fault's lane.
function place(e) {
	if (isStub(e)) {
		const { x1, y1 } = line({ from: e.peer, to: e.node, sent: e.sent, at: e.at, lost: true });
		return [x1, y1];
	}
	if (rows[e.node]) return [x(e.at), rows[e.node].y];
	const f = faults.find((f) => f.event === e || f.event === events[e.cause]);
	return [x(e.at), f ? laneY(f) + stage.lane / 2 : AXIS];
}

// ticks returns the times to label on the axis, in steps of 1, 2 or 5 times a power of ten. A folded axis is
// labeled where the operations and the periods between the folds begin.
function ticks(least = 110) {
	if (folding && folds.some((f) => f.until > view.from && f.from < view.until)) {
		const all = [];
		for (const at of [...operations.map((o) => o.from), violation.at, moments[0], ...folds.map((f) => f.until + MARGIN)]) {
			if (all.every((other) => Math.abs(x(other) - x(at)) > least / 2)) all.push(at);
		}
		return { step: Math.min(hop, 1e6), all };
	}
	const wanted = least / scale(), unit = 10 ** Math.floor(Math.log10(wanted));
	const step = unit * ([1, 2, 5].find((n) => n * unit >= wanted) ?? 10);
	const all = [];
	for (let i = Math.ceil(Math.max(0, view.from) / step); i * step <= Math.min(run.until, view.until); i++) all.push(i * step);
	return { step, all };
}
