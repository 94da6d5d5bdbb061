// Painting, from back to front: gaps, faults, node lines, messages, events, the causes of the selected event, and
// the failure. Only the visible range is drawn, with at most one item per pixel.

let opened = null; // the event in the panel
let hovered = null;
let matches = []; // the search results
let printing = false;

// density returns the average number of events per pixel of width. It depends only on the zoom, so that nothing
// flickers while scrolling.
const density = () => events.length / (run.until || 1) / scale();

function paint(g, ratio) {
	const { width, height } = stage;
	g.setTransform(ratio, 0, 0, ratio, 0, 0);
	g.clearRect(0, 0, width, height);
	g.fillStyle = ink.paper;
	g.fillRect(0, 0, width, height);
	g.textBaseline = "alphabetic";
	if (diagram) paintDiagram(g); else paintRun(g, ratio);
	if (printing) paintNames(g);
}

function paintRun(g, ratio) {
	paintAxis(g);
	g.save();
	g.beginPath();
	g.rect(stage.left, 0, stage.width - stage.left, stage.height);
	g.clip();
	paintFolds(g);
	paintGaps(g, ratio);
	paintFaults(g);
	paintLines(g);
	paintArrows(g);
	paintEvents(g);
	if (!folding) paintTexts(g, false);
	paintOperations(g);
	paintOpened(g);
	paintStory(g);
	g.restore();
}

function paintAxis(g) {
	const { step, all } = ticks();
	g.font = fonts.small;
	g.textAlign = "center";
	for (const t of all) {
		const px = x(t);
		if (px < stage.left + 20) continue;
		g.fillStyle = ink.rule;
		g.fillRect(Math.round(px), AXIS - 6, 1, stage.height - AXIS + 6);
		g.fillStyle = ink.muted;
		g.fillText(seconds(t, step), px, 14);
	}
	g.textAlign = "left";
}

// opacity returns the opacity of messages and events that are not part of the failure.
const opacity = () => folding ? 0.25 : 1;

function paintGaps(g, ratio) {
	for (const [from, until, missing] of run.gaps) {
		if (until < view.from || from > view.until) continue;
		const x0 = Math.max(x(from), stage.left), x1 = Math.min(x(until), stage.width);
		g.fillStyle = hatch(g, ink.rule, 7, ratio);
		g.fillRect(x0, stage.top, Math.max(1, x1 - x0), stage.height - stage.top);
		g.font = fonts.small;
		const text = fit(g, `${missing.toLocaleString("en")} events not shown`, x1 - x0 - 16);
		if (text) write(g, text, x0 + 8, stage.height - 6, ink.muted);
	}
}

function paintFaults(g) {
	for (const row of rows) {
		for (const t of row.faulty) {
			if (t.until < view.from || t.from > view.until) continue;
			const x0 = Math.max(x(t.from), stage.left - 2), x1 = Math.min(x(t.until), stage.width + 2);
			const top = row.y - row.height * 0.5, tall = row.height;
			g.globalAlpha = 0.09;
			g.fillStyle = ink.fault;
			g.fillRect(x0, top, Math.max(1, x1 - x0), tall);
			g.globalAlpha = 1;
		}
	}
	g.font = fonts.small;
	for (const f of faults) {
		if (f.until < view.from || f.from > view.until) continue;
		const x0 = Math.max(x(f.from), stage.left), x1 = Math.max(x0 + 2, Math.min(x(f.until), stage.width));
		const y = laneY(f), tall = stage.lane - 2;
		g.fillStyle = ink.paper;
		g.fillRect(x0, y, x1 - x0, tall);
		g.globalAlpha = 0.2;
		g.fillStyle = ink.fault;
		g.fillRect(x0, y, x1 - x0, tall);
		g.globalAlpha = 1;
		if (x(f.from) >= stage.left) g.fillRect(x0, y, 2, tall);
		if (hovered === f.event || opened === f.event) {
			g.strokeStyle = ink.ink;
			g.lineWidth = 1.5;
			g.strokeRect(x0 + 0.5, y + 0.5, x1 - x0 - 1, tall - 1);
			for (const node of f.nodes) {
				g.strokeRect(x0, rows[node].y - rows[node].height / 2 + 1, x1 - x0, rows[node].height - 2);
			}
		}
		if (tall < 13) continue;
		g.fillStyle = ink.ink; // the label may extend into the free part of the lane
		g.fillText(fit(g, f.text, Math.min(x(f.next), stage.width) - x0 - 12), x0 + 7, y + tall / 2 + 4);
	}
}

// paintLines draws a solid line while a node is up, and a dotted one while it is down.
function paintLines(g) {
	for (const row of rows) {
		const y = Math.round(row.y) + 0.5;
		g.strokeStyle = row.hidden ? ink.rule : ink.line;
		g.lineWidth = 1;
		g.setLineDash([1, 5]);
		g.beginPath();
		g.moveTo(Math.max(stage.left, x(0)), y);
		g.lineTo(x(run.until), y);
		g.stroke();
		g.setLineDash([]);
		g.lineWidth = row.hidden ? 1 : 1.5;
		g.beginPath();
		for (const up of row.uptimes) {
			if (up.until < view.from || up.from > view.until) continue;
			g.moveTo(Math.max(stage.left, x(up.from)), y);
			g.lineTo(Math.min(stage.width, x(up.until)), y);
		}
		g.stroke();
	}
}

function paintArrows(g) {
	if (!shown.arrows) return;
	const crowd = density(), heads = crowd < 0.6, last = new Float64Array(rows.length * rows.length).fill(-9);
	g.strokeStyle = g.fillStyle = ink.arrow;
	g.lineWidth = 1;
	g.globalAlpha = Math.max(0.1, opacity() * Math.min(0.9, 0.45 / Math.sqrt(crowd + 0.1)));
	const losses = new Path2D(), ends = new Path2D();
	let count = 0;
	g.beginPath();
	for (const a of arrows) {
		if (!isShown(a) || isFolded(a.sent) && (a.held || isFolded(a.at))) continue;
		const l = line(a);
		if (a.lost || l.stub) {
			traceArrow(losses, a);
			if (a.lost) cross(ends, l.x1, l.y1, 3);
			continue;
		}
		if (crowd > 1 && l.x1 - l.x0 < 2) { // nearly vertical, and filling is much faster than stroking
			const pair = a.from * rows.length + a.to, column = Math.round(l.x1);
			if (column !== last[pair]) g.fillRect(column, Math.min(l.y0, l.y1), 1, Math.abs(l.y1 - l.y0));
			last[pair] = column;
			continue;
		}
		if (a.from === a.to) {
			g.moveTo(l.x0, l.y0);
			g.quadraticCurveTo((l.x0 + l.x1) / 2, l.y0 - 18, l.x1, l.y1);
		} else {
			g.moveTo(l.x0, l.y0);
			g.lineTo(l.x1, l.y1);
		}
		if (++count % 256 === 0) { // long paths are slow to fill
			g.stroke();
			g.beginPath();
		}
	}
	g.stroke();
	if (heads) paintHeads(g);
	g.setLineDash([4, 3]);
	g.stroke(losses);
	g.setLineDash([]);
	g.globalAlpha = opacity();
	g.strokeStyle = ink.muted;
	g.lineWidth = 1.5;
	if (crowd < 4) g.stroke(ends);
	g.globalAlpha = 1;
}

function paintHeads(g) {
	g.beginPath();
	for (const a of arrows) {
		if (!isShown(a) || a.lost || a.from === a.to || isFolded(a.at)) continue;
		const l = line(a);
		if (!l.stub) head(g, l.x0, l.y0, l.x1, l.y1, 8);
	}
	g.fill();
}

const dots = [STARTED, ARRIVED, WOKE, SYNCED, PROBED, TOLD];
const switches = { [WOKE]: "woke", [SYNCED]: "synced", [PROBED]: "probed", [TOLD]: "probed", [ARRIVED]: "arrows", [SENT]: "arrows", [LOST]: "arrows" };
const visible = (e) => shown[switches[e.kind]] ?? true;

function paintEvents(g) {
	const crowded = density() > 1, r = crowded ? 1.5 : 2.5;
	g.globalAlpha = opacity();
	for (const kind of dots) {
		if (switches[kind] && !shown[switches[kind]] || crowded && (kind === WOKE || kind === SYNCED)) continue;
		g.beginPath();
		for (const row of rows) {
			if (row.hidden) continue;
			let last = -9;
			for (let i = firstAfter(row.events, view.from); i < row.events.length && row.events[i].at <= view.until; i++) {
				const e = row.events[i], px = x(e.at);
				if (e.kind !== kind || px - last < 0.7 || isFolded(e.at)) continue;
				last = px;
				shape(g, kind, px, row.y, r);
			}
		}
		g.fillStyle = kind === WOKE || kind === SYNCED ? ink.line : ink.muted;
		g.fill();
	}
	g.globalAlpha = 1;
	g.strokeStyle = ink.ink;
	g.lineWidth = 2;
	g.beginPath();
	for (const row of rows) {
		for (const e of row.events) if (e.kind === CRASHED) cross(g, x(e.at), row.y, row.hidden ? 3 : 5);
	}
	for (const e of matches) {
		if (e.at < view.from || e.at > view.until) continue;
		const [px, py] = place(e);
		g.moveTo(px + 6, py);
		g.arc(px, py, 6, 0, 7);
	}
	g.stroke();
}

// firstAfter returns the index of the first event at or after a time.
function firstAfter(list, time) {
	let low = 0, high = list.length;
	while (low < high) {
		const middle = (low + high) >> 1;
		if (list[middle].at < time) low = middle + 1; else high = middle;
	}
	return low;
}

// paintTexts labels the events that have room before the next one. The choice depends only on the zoom, so labels
// neither overlap nor flicker while scrolling. Labels on the failure's causal chain are painted in a later pass, on
// top of its lines.
function paintTexts(g, story) {
	for (const row of rows) {
		if (row.hidden || row.height < 34) continue;
		for (let i = firstAfter(row.events, view.from - 300 / scale()); i < row.events.length && row.events[i].at <= view.until; i++) {
			const e = row.events[i], room = Math.min(e.room * scale() - 18, 320);
			if (room < 34 || !hasLabel(e) || !visible(e) || e.step > 0 !== story) continue; // most have no room
			g.font = story ? fonts.bold : fonts.small;
			const text = fit(g, e.text, room);
			if (text) write(g, text, x(e.at) + (story ? 12 : 7), row.y - 7, story ? ink.ink : ink.muted);
		}
	}
}

function paintNames(g) {
	g.font = fonts.bold;
	g.fillStyle = ink.ink;
	for (const row of rows) if (!row.hidden) g.fillText(fit(g, row.name, stage.left - 12), 4, row.y + 4);
}
