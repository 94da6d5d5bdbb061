// Causal chains. The selected event's chain is drawn in the text color. The chains of the marks are highlighted, and
// numbered as in the side panel.

// chainOf returns the causal chain of an event, like Picture.causalChain in Go.
function chainOf(e) {
	const chain = [e];
	while (e.cause >= 0 && !(e.kind === WOKE && events[e.cause].kind === WOKE)) chain.unshift((e = events[e.cause]));
	return chain;
}

// paintChain draws a chain of events. Arrowheads stop short by gap, which leaves room for a step number.
function paintChain(g, chain, colour, width, gap = 10) {
	g.strokeStyle = g.fillStyle = colour;
	g.lineWidth = width;
	g.lineCap = g.lineJoin = "round";
	g.beginPath();
	const heads = new Path2D();
	chain.forEach((e, i) => {
		const before = chain[i - 1];
		if (!before) return;
		const [x0, y0] = place(before), [x1, y1] = place(e);
		if (Math.max(x0, x1) < 0 || Math.min(x0, x1) > stage.width) return;
		g.moveTo(x0, y0);
		if (isMessage(e) && e.node === e.peer) g.quadraticCurveTo((x0 + x1) / 2, y0 - 18, x1, y1);
		else g.lineTo(x1, y1);
		if (!isMessage(e) || e.node === e.peer) return;
		const length = Math.hypot(x1 - x0, y1 - y0), size = 5 + 2 * width, clear = Math.max(0, (length - gap) / length);
		if (length > 2 * size) head(heads, x0, y0, x0 + (x1 - x0) * clear, y0 + (y1 - y0) * clear, size);
	});
	g.stroke();
	g.fill(heads);
	g.lineCap = "butt";
}

function paintOpened(g) {
	for (const e of [hovered, opened]) {
		if (!e || isFault(e)) continue;
		if (e === opened) paintChain(g, chainOf(e), ink.ink, 1.5);
		g.strokeStyle = ink.ink;
		g.lineWidth = 2;
		g.beginPath();
		g.arc(...place(e), 9, 0, 7);
		g.stroke();
	}
}

function paintStory(g) {
	if (focused) return paintFailure(g);
	for (const m of marks) if (m !== violation) paintChain(g, m.chain, ink.strong, 1.5);
	if (violation) paintChain(g, violation.chain, ink.strong, 3);
	paintTexts(g, true);
	paintSteps(g);
	const boxes = [];
	for (const m of marks.toReversed()) paintMark(g, m, boxes);
}

// paintFailure draws the causal chain of the violation, if it has one, and the labels of the failure.
function paintFailure(g) {
	const taken = steps.map((e) => around(...place(e), 18, 18));
	paintChain(g, violation.chain, ink.strong, 3);
	paintSteps(g);
	if (!observed) paintMark(g, violation, taken, violation.text.length > 50 ? "the violation" : violation.text); // the caption has all of it
	g.font = fonts.bold;
	for (const e of steps.toReversed()) if (hasLabel(e)) placeLabel(g, e.text, place(e), ink.ink, taken, { offsets: [-10, 10] });
	paintOperationLabels(g, taken);
}

// paintSteps numbers the steps. Of steps that are too close together, only the latest gets a number; the others are
// dots.
function paintSteps(g) {
	const numbers = [];
	const disc = (px, py, r) => {
		for (const [colour, size] of [[ink.paper, r + 1.5], [ink.strong, r]]) {
			g.fillStyle = colour;
			g.beginPath();
			g.arc(px, py, size, 0, 7);
			g.fill();
		}
	};
	for (const e of steps.toReversed()) {
		const [px, py] = place(e);
		if (numbers.every((n) => Math.hypot(n.px - px, n.py - py) > 18)) numbers.push({ px, py, step: e.step });
		else disc(px, py, 3);
	}
	g.font = fonts.number;
	g.textAlign = "center";
	for (const { px, py, step } of numbers) {
		if (px < -20 || px > stage.width + 20) continue;
		disc(px, py, 8.5);
		g.fillStyle = ink.onstrong;
		g.fillText(step, px, py + 3.5);
	}
	g.textAlign = "left";
}

const meets = (a, b) => a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;

// paintMark draws the text of a mark next to its event, on a side that no other mark uses.
function paintMark(g, m, boxes, label = m.text) {
	const px = x(m.at), py = m.event ? place(m.event)[1] : rows[m.node]?.y ?? stage.top;
	if (m.at < view.from || m.at > view.until) return;
	g.font = fonts.bold;
	const lines = wrap(g, label, Math.min(300, stage.width - stage.left - 40), 3);
	const width = Math.max(...lines.map((text) => widthOf(g, text))) + 20, height = lines.length * 16 + 12;
	const clamp = (v, low, high) => Math.max(low, Math.min(v, high));
	const places = [[14, 16], [-width - 14, 16], [14, -height - 16], [-width - 14, -height - 16]].map(([dx, dy]) => ({
		x: clamp(px + dx, stage.left + 4, stage.width - width - 4), y: clamp(py + dy, stage.top, stage.height - height - 4), width, height,
	}));
	const own = { x: px - 10, y: py - 10, width: 20, height: 20 };
	const box = places.find((p) => !meets(p, own) && !boxes.some((b) => meets(p, b))) ?? places[0];
	boxes.push(box);
	g.fillStyle = m === violation ? ink.strong : ink.paper;
	g.strokeStyle = m === violation ? ink.paper : ink.strong;
	g.lineWidth = 1.5;
	g.beginPath();
	g.roundRect(box.x, box.y, width, height, 6);
	g.fill();
	g.stroke();
	g.fillStyle = m === violation ? ink.onstrong : ink.ink;
	lines.forEach((text, i) => g.fillText(text, box.x + 10, box.y + 18 + i * 16));
}

// wrap breaks a text into lines of a width, and truncates it after most lines.
function wrap(g, text, width, most) {
	const lines = [""];
	for (const word of text.split(/\s+/)) {
		const longer = lines.at(-1) ? lines.at(-1) + " " + word : word;
		if (!lines.at(-1) || g.measureText(longer).width <= width) lines[lines.length - 1] = longer;
		else if (lines.length < most) lines.push(word);
		else {
			lines[most - 1] += " …";
			break;
		}
	}
	return lines.map((part) => fit(g, part, width) || part.slice(0, 3));
}
