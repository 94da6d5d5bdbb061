// Colors, fonts and symbols. Each kind of event has its own shape, so that no information depends on color alone.

const ink = {};
const shown = { arrows: true, woke: true, synced: true, probed: true };

// readInk reads the colors of the current theme from the style sheet.
function readInk() {
	const style = getComputedStyle(document.documentElement);
	for (const key of ["paper", "raised", "rule", "ink", "muted", "line", "arrow", "fault", "strong", "related", "onstrong"]) {
		ink[key] = style.getPropertyValue("--" + key).trim();
	}
	ink.hatch = {};
}

const font = (size, weight = 400) => `${weight} ${size}px ${getComputedStyle(document.body).fontFamily}`;
const fonts = {};
function readFonts() {
	Object.assign(fonts, { small: font(11), text: font(12), bold: font(12, 600), number: font(10, 700) });
}

// hatch returns a pattern of diagonal lines.
function hatch(g, colour, distance, ratio) {
	const key = colour + distance + "@" + ratio;
	if (ink.hatch[key]) return ink.hatch[key];
	const tile = document.createElement("canvas"), size = Math.round(distance * ratio);
	tile.width = tile.height = size;
	const t = tile.getContext("2d");
	t.strokeStyle = colour;
	t.lineWidth = ratio;
	t.beginPath();
	for (const shift of [-size, 0, size]) {
		t.moveTo(shift - 1, size + 1);
		t.lineTo(shift + size + 1, -1);
	}
	t.stroke();
	const pattern = g.createPattern(tile, "repeat");
	pattern.setTransform(new DOMMatrix().scale(1 / ratio));
	return (ink.hatch[key] = pattern);
}

// A width is measured once per text and font.
const widths = new Map();
function widthOf(g, text) {
	const key = g.font + text;
	let width = widths.get(key);
	if (width === undefined) widths.set(key, (width = g.measureText(text).width));
	return width;
}

// fit truncates a text to a width. It returns "" if too little would be left to be useful.
function fit(g, text, room) {
	text = text.length > 200 ? text.slice(0, 200) : text;
	const width = widthOf(g, text);
	if (width <= room) return text;
	let length = Math.floor(text.length * (room / width));
	while (length > 9 && g.measureText(text.slice(0, length) + "…").width > room) length--;
	return length > 9 ? text.slice(0, length).trimEnd() + "…" : "";
}

// write draws a text with an outline, so that it is readable on any background.
function write(g, text, px, py, colour = ink.ink) {
	g.strokeStyle = ink.paper;
	g.lineWidth = 4;
	g.lineJoin = "round";
	g.strokeText(text, px, py);
	g.fillStyle = colour;
	g.fillText(text, px, py);
}

// shape adds the symbol for a kind of event to the path.
function shape(g, kind, px, py, r) {
	switch (kind) {
	case STARTED: // the line begins: a triangle that points along it
		g.moveTo(px - r, py - r * 1.6);
		g.lineTo(px + r * 1.6, py);
		g.lineTo(px - r, py + r * 1.6);
		g.closePath();
		break;
	case WOKE: // a tick
		g.rect(px - 0.5, py - r * 1.5, 1, r * 3);
		break;
	case SYNCED: // a small square under the line
		g.rect(px - r * 0.8, py + 2, r * 1.6, r * 1.6);
		break;
	case PROBED: case TOLD: // a diamond
		g.moveTo(px, py - r * 1.7);
		g.lineTo(px + r * 1.7, py);
		g.lineTo(px, py + r * 1.7);
		g.lineTo(px - r * 1.7, py);
		g.closePath();
		break;
	default: // a dot
		g.moveTo(px + r, py);
		g.arc(px, py, r, 0, 7);
	}
}

// cross adds the symbol for a lost message or a crash to the path.
function cross(g, px, py, r) {
	g.moveTo(px - r, py - r);
	g.lineTo(px + r, py + r);
	g.moveTo(px - r, py + r);
	g.lineTo(px + r, py - r);
}

// head adds an arrowhead at (x1, y1) to the path.
function head(g, x0, y0, x1, y1, size) {
	const length = Math.hypot(x1 - x0, y1 - y0);
	if (length < size) return;
	const dx = (x1 - x0) / length * size, dy = (y1 - y0) / length * size;
	g.moveTo(x1, y1);
	g.lineTo(x1 - dx - dy * 0.45, y1 - dy + dx * 0.45);
	g.lineTo(x1 - dx + dy * 0.45, y1 - dy - dx * 0.45);
	g.closePath();
}

// pause adds the symbol for a held message to the path.
function pause(g, px, py) {
	for (const dx of [-2, 2]) {
		g.moveTo(px + dx, py - 4);
		g.lineTo(px + dx, py + 4);
	}
}

const isShown = (a) => a.at >= view.from && a.sent <= view.until && !rows[a.from].hidden && !rows[a.to].hidden;

// line returns the end points of an arrow. It is a short stub if the message was dropped when sent, if its outcome is
// not shown, or if it was held for so long that it would run along the nodes' lines.
function line(a) {
	const y0 = rows[a.from].y, y1 = rows[a.to].y;
	const from = x(a.sent), until = x(a.at);
	if (a.open || a.lost && a.at === a.sent || a.held && until - from > 60) {
		const way = Math.sign(y1 - y0) * Math.min(Math.abs(y1 - y0) * 0.4, 26);
		return { x0: from, y0, x1: from + 8, y1: y0 + way, stub: true };
	}
	return { x0: from, y0, x1: until, y1, stub: false };
}
