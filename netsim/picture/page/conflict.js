// The conflict: the operations that take part in the violation, with their messages, drawn over the faded run and
// listed in the caption.

const colourOf = (o) => o.violates ? ink.strong : ink.related;

// traceArrow adds a message to the path. A held message is a stub at each end, so that it covers no other line.
function traceArrow(g, a) {
	const l = line(a);
	g.moveTo(l.x0, l.y0);
	if (a.from === a.to && !l.stub) g.quadraticCurveTo((l.x0 + l.x1) / 2, l.y0 - 18, l.x1, l.y1);
	else g.lineTo(l.x1, l.y1);
	if (!l.stub || a.lost || a.open) return l;
	g.moveTo(x(a.at) - (l.x1 - l.x0), rows[a.to].y - (l.y1 - l.y0));
	g.lineTo(x(a.at), rows[a.to].y);
	return l;
}

// paintEffects draws the messages that an operation caused, except those that led to its response.
function paintEffects(g, o) {
	g.strokeStyle = g.fillStyle = colourOf(o);
	g.lineWidth = 1;
	for (const a of o.arrows) {
		if (!isShown(a) || o.path.includes(a.event)) continue;
		g.globalAlpha = a.lost || a.held ? 1 : 0.55;
		g.setLineDash(line(a).stub || a.lost ? [3, 2] : []);
		g.beginPath();
		const l = traceArrow(g, a);
		g.stroke();
		g.setLineDash([]);
		g.beginPath();
		if (a.lost) cross(g, l.x1, l.y1, 4);
		else if (l.stub) pause(g, l.x1, l.y1);
		else if (a.from !== a.to) head(g, l.x0, l.y0, l.x1, l.y1, 7);
		g.lineWidth = 2;
		if (a.lost || l.stub) g.stroke(); else g.fill();
		g.lineWidth = 1;
	}
	g.globalAlpha = 1;
}

// paintOperations draws each operation as a bar on its client's line, with its messages.
function paintOperations(g) {
	for (const o of operations) paintEffects(g, o);
	for (const o of operations) {
		paintChain(g, o.path, colourOf(o), 2.25, 0);
		g.fillStyle = colourOf(o);
		g.fillRect(x(o.from), rows[o.client].y - 3, Math.max(2, x(o.until) - x(o.from)), 6);
	}
	g.font = fonts.number;
	g.textAlign = "center";
	for (const o of operations) {
		g.fillStyle = colourOf(o);
		g.beginPath();
		g.roundRect(x(o.from) - 9, rows[o.client].y - 9, 18, 18, 4);
		g.fill();
		g.fillStyle = ink.onstrong;
		g.fillText(o.number, x(o.from), rows[o.client].y + 3.5);
	}
	g.textAlign = "left";
}

// placeLabel writes a text next to a point, in the first free place, and reports whether there was one. taken holds the
// boxes that are in use.
function placeLabel(g, text, [px, py], colour, taken, { width: room = 230, lines: most = 2, offsets = [-6, 6] } = {}) {
	if (px < stage.left - 1 || px > stage.width) return false;
	const lines = wrap(g, text, room, most), width = Math.max(...lines.map((part) => widthOf(g, part))) + 4, height = 13 * lines.length;
	for (const dy of offsets) {
		for (const left of [px + 6, px - width - 6]) {
			const box = { x: left, y: dy < 0 ? py + dy - height : py + dy, width, height };
			if (box.x < stage.left || box.x + width > stage.width || box.y < stage.top - 8 || box.y + height > stage.height || !claim(taken, box)) continue;
			lines.forEach((part, i) => write(g, part, box.x + 2, box.y + 10 + 13 * i, colour));
			return true;
		}
	}
	return false;
}

// paintOperationLabels labels as much as fits, in order of importance: the operations, messages that did not arrive in
// time, crashes, the nodes' explanations, and the other messages.
function paintOperationLabels(g, taken) {
	for (const o of operations) taken.push(around(x(o.from), rows[o.client].y, 18, 18));
	g.font = fonts.bold;
	const ranked = operations.toSorted((a, b) => b.violates - a.violates);
	for (const o of ranked) {
		const width = Math.max(150, Math.min(300, x(o.until) - x(o.from)));
		placeLabel(g, o.text, [x(o.from) - 10, rows[o.client].y], colourOf(o), taken, { width, lines: 3, offsets: [11, -11, 39, -39] });
	}
	g.font = fonts.small;
	const near = { offsets: [-6, 6, -20, 20] };
	for (const o of ranked) {
		const missed = Map.groupBy(o.arrows.filter((a) => isShown(a) && (a.lost || a.held && line(a).stub)), (a) => `${a.from} ${a.lost} ${a.event.text}`);
		for (const group of missed.values()) {
			const [a] = group, l = line(a), to = [...new Set(group.map((other) => nameOf(other.to)))].join(", ");
			const fate = a.lost ? `lost on the way to ${to}` : `held, reaches ${to} at ${seconds(a.at, 1e6)}`;
			placeLabel(g, `${fate}: ${a.event.text}`, [l.x1, l.y1], colourOf(o), taken, near);
		}
	}
	for (const e of crashes) if (!rows[e.node].hidden) placeLabel(g, "goes down", place(e), ink.ink, taken);
	const label = (list, kind, colour, options) => {
		for (const e of list) if (e.kind === kind && !e.step && !rows[e.node].hidden && visible(e)) placeLabel(g, e.text, place(e), colour, taken, options);
	};
	for (const o of ranked) label(o.effects, TOLD, ink.ink, near);
	for (const o of ranked) label(o.path, ARRIVED, colourOf(o), { width: 130, lines: 1 });
	for (const o of ranked) label(o.effects.filter((e) => !o.path.includes(e) && e.at <= violation.at), ARRIVED, ink.muted, { width: 110, lines: 1 });
}

// paintFolds marks the idle periods that are drawn shorter than they are.
function paintFolds(g) {
	g.font = fonts.small;
	g.textAlign = "center";
	for (const f of folding ? folds : []) {
		const x0 = x(f.from), x1 = x(f.until);
		if (x1 < stage.left || x0 > stage.width) continue;
		g.fillStyle = ink.raised;
		g.fillRect(x0, stage.top, x1 - x0, stage.height - stage.top);
		g.fillStyle = ink.muted;
		g.save();
		g.translate((x0 + x1) / 2 + 4, stage.top + 4);
		g.rotate(-Math.PI / 2);
		g.textAlign = "right";
		g.fillText(`${span(+(f.until - f.from).toPrecision(2))} skipped`, 0, 0);
		g.restore();
	}
	g.textAlign = "left";
}

// involvedNodes returns the nodes that take part in the failure, or in the trace of a run that passed.
function involvedNodes() {
	const own = (focused ? [violation] : marks).flatMap((m) => [m.node, ...m.chain.flatMap((e) => [e.node, e.peer])]);
	return new Set([...own, ...operations.flatMap((o) => [o.client, ...[...o.path, ...o.effects].flatMap((e) => [e.node, e.peer])])]);
}

// writeCaption names the violation, and lists its operations and the latest faults in time order.
function writeCaption() {
	const item = (at, kind, sign, ...text) => ({ at, element: make("li", { className: kind },
		make("span", { className: "sign" }, sign), make("span", { className: "time" }, seconds(at, 1e6)), make("span", { className: "words" }, ...text)) });
	const items = [
		...recentFaults.map((f) => item(f.from, "fault", "fault", f.text)),
		...operations.map((o) => item(o.from, o.violates ? "violates" : "related", String(o.number), o.text, o.violates ? make("b", {}, " ← the violation") : "")),
	].sort((a, b) => a.at - b.at);
	if (violation.event && steps.length) items.push(item(violation.at, "violates", "then", `${title(violation.event)}: ${violation.event.text}`.replace(/: $/, ""), make("b", {}, " ← the violation")));
	$("caption").replaceChildren(make("p", { className: "verdict" }, violation.text), make("ol", {}, ...items.map((i) => i.element)));
	$("caption").hidden = false;
}

// aboutConflict returns the side panel's account of the operations, and the nodes' states if no response shows the
// violation.
function aboutConflict() {
	const parts = [];
	for (const o of operations.toSorted((a, b) => b.violates - a.violates)) {
		const told = o.effects.filter((e) => e.at <= violation.at && (e.kind === TOLD || e.kind === LOST || e.kind === ARRIVED && o.path.includes(e)));
		const own = [...new Set([...told, ...stepsOf(o.path).filter(isMessage)])].sort((a, b) => a.index - b.index);
		if (own.length) parts.push(make("h2", {}, `Operation ${o.number}`), list(own.map((e) => entry(e))));
	}
	const states = rows.map((row) => row.events.findLast((e) => e.kind === BECAME && e.at <= violation.at)).filter((e) => e?.text);
	if (!states.length) return parts;
	const summary = [make("h2", {}, "States at the violation"), list(states.map((e) => entry(e, nameOf(e.node))))];
	return operations.some((o) => o.violates) ? [...parts, ...summary] : [...summary, ...parts];
}
