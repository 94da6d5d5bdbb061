// The visible time range and the layout. Time runs to the right, and nodes from top to bottom. Times are in
// nanoseconds and positions in CSS pixels.

const whole = { from: -run.until * 0.01 - 1000, until: run.until * 1.02 + 1000 };
const view = { ...whole };
const stage = { width: 0, height: 0, left: 0, right: 16, top: 0, lane: 0 };
const AXIS = 26, NARROW = 14, LANES = 132;

const scale = () => (stage.width - stage.left - stage.right) / (view.until - view.from);
const x = (time) => stage.left + (time - view.from) * scale();
const timeAt = (px) => view.from + (px - stage.left) / scale();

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
	const fixed = timeAt(px), length = view.until - view.from;
	const next = Math.min(Math.max(length * factor, 100), whole.until - whole.from);
	const before = (fixed - view.from) / length * next;
	show(fixed - before, fixed - before + next);
}

const pan = (px) => show(view.from + px / scale(), view.until + px / scale());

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
	const length = view.until - view.from, first = isMessage(e) ? Math.max(e.sent, e.at - length / 2) : e.at;
	if (first >= view.from + length * 0.04 && e.at <= view.until - length * 0.04) return repaint();
	glide(e.at - length / 2, e.at + length / 2);
}

// arrange positions the fault lanes and the rows. A hidden row stays as a narrow strip, so that it can be shown
// again.
function arrange(width, height) {
	stage.width = width;
	stage.height = height;
	stage.lane = lanes.length ? Math.min(19, LANES / lanes.length) : 0;
	stage.top = AXIS + lanes.length * stage.lane + (lanes.length ? 8 : 0);
	const hidden = rows.filter((row) => row.hidden).length, foot = run.gaps.length ? 20 : 6; // room for the labels of gaps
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

// ticks returns the times to label on the axis, in steps of 1, 2 or 5 times a power of ten.
function ticks(least = 110) {
	const wanted = least / scale(), unit = 10 ** Math.floor(Math.log10(wanted));
	const step = unit * ([1, 2, 5].find((n) => n * unit >= wanted) ?? 10);
	const all = [];
	for (let i = Math.ceil(Math.max(0, view.from) / step); i * step <= Math.min(run.until, view.until); i++) all.push(i * step);
	return { step, all };
}
