// Resizing, and mouse and keyboard input.

const canvas = $("picture"), pen = canvas.getContext("2d", { alpha: false });
let waiting = 0;

// repaint paints once before the next frame, however often it is called.
function repaint() {
	if (!waiting) waiting = requestAnimationFrame(() => {
		waiting = 0;
		if (printing) return;
		paint(pen, devicePixelRatio);
		paintWindow();
	});
}

function resize() {
	if (printing) return;
	const { width, height } = $("stage").getBoundingClientRect();
	canvas.width = Math.round(width * devicePixelRatio);
	canvas.height = Math.round(height * devicePixelRatio);
	stage.right = 16;
	arrange(width, height);
	placeNames();
	paintMap();
	paint(pen, devicePixelRatio); // paint now, because resizing clears the canvas
	paintWindow();
}

// Names are buttons that hide and show their nodes.
const labels = rows.map((row) => {
	const button = make("button", { textContent: row.name });
	button.addEventListener("click", () => hide(row, !row.hidden));
	$("names").append(button);
	return button;
});

function hide(row, hidden) {
	row.hidden = hidden;
	resize();
}

// onlyInvolved toggles between all nodes and those involved in the failure.
function onlyInvolved() {
	const only = $("involved").getAttribute("aria-pressed") !== "true";
	const involved = involvedNodes();
	for (const row of rows) row.hidden = only && !involved.has(row.node);
	$("involved").setAttribute("aria-pressed", only);
	resize();
}

// hideSilent hides the nodes that neither send nor receive in the visible range, and take no part in the failure.
function hideSilent() {
	const active = new Set([...involvedNodes(), ...arrows.filter(isShown).flatMap((a) => [a.from, a.to]), ...recentFaults.flatMap((f) => f.nodes)]);
	for (const row of rows) row.hidden = !active.has(row.node);
}

function placeNames() {
	rows.forEach((row, i) => {
		const small = row.height < 22;
		labels[i].className = small ? "small" : "";
		labels[i].style.top = `${row.y - (small ? 7 : 11)}px`;
		labels[i].style.maxWidth = `${stage.left - 12}px`;
		labels[i].setAttribute("aria-pressed", !row.hidden);
		labels[i].title = row.hidden ? `Show ${row.name}` : `Hide ${row.name}`;
	});
}

// at returns the fault, event or message under the pointer, in that order of preference.
function at(px, py) {
	if (px < stage.left) return null;
	const fault = faults.find((f) => py >= laneY(f) && py < laneY(f) + stage.lane && px >= x(f.from) - 2 && px <= x(f.until) + 2);
	if (fault) return fault.event;
	let best = null, least = 10;
	const row = rows.find((row) => Math.abs(py - row.y) <= 10 && !row.hidden); // a message dropped when sent is found by its arrow only
	if (row) {
		for (let i = firstAfter(row.events, timeAt(px - 10)); i < row.events.length && x(row.events[i].at) < px + 10; i++) {
			const e = row.events[i], away = Math.hypot(x(e.at) - px, row.y - py) - (e.step ? 4 : 0) + (isMessage(e) || e.kind === CRASHED ? 0 : 0.5);
			if (away < least && visible(e) && !isStub(e)) [best, least] = [e, away];
		}
	}
	if (best || !shown.arrows) return best;
	least = 5;
	for (const a of arrows) {
		if (!isShown(a)) continue;
		const l = line(a), dx = l.x1 - l.x0, dy = l.y1 - l.y0;
		const t = Math.max(0, Math.min(1, ((px - l.x0) * dx + (py - l.y0) * dy) / (dx * dx + dy * dy || 1)));
		const away = Math.hypot(l.x0 + t * dx - px, l.y0 + t * dy - py);
		if (away < least) [best, least] = [a.event, away];
	}
	return best;
}

function point(e, px, py) {
	if (e !== hovered) {
		hovered = e;
		canvas.classList.toggle("pointing", e !== null);
		repaint();
	}
	const tip = $("tip");
	tip.hidden = !e;
	if (!e) return;
	const text = e.text.length > 240 ? e.text.slice(0, 240) + "…" : e.text;
	tip.textContent = [title(e), timeOf(e)].filter(Boolean).join(" · ") + (text ? "\n" + text : "");
	tip.style.left = `${Math.max(4, Math.min(px + 14, stage.width - tip.offsetWidth - 4))}px`;
	tip.style.top = `${py + 22 + tip.offsetHeight > stage.height ? py - tip.offsetHeight - 12 : py + 18}px`;
}

let drag = null;
canvas.addEventListener("pointerdown", (event) => {
	if (event.button !== 0) return;
	drag = { x: event.offsetX, moved: 0 };
	canvas.setPointerCapture(event.pointerId);
});
canvas.addEventListener("pointermove", (event) => {
	if (!drag) return point(at(event.offsetX, event.offsetY), event.offsetX, event.offsetY);
	const by = drag.x - event.offsetX;
	drag.moved += Math.abs(by);
	drag.x = event.offsetX;
	if (drag.moved > 3) {
		canvas.classList.add("grabbed");
		point(null);
		pan(by);
	}
});
canvas.addEventListener("pointerup", (event) => {
	if (drag && drag.moved <= 3) openEvent(at(event.offsetX, event.offsetY));
	canvas.classList.remove("grabbed");
	drag = null;
});
canvas.addEventListener("pointercancel", () => { drag = null; });
canvas.addEventListener("pointerleave", () => point(null));
canvas.addEventListener("dblclick", (event) => zoom(0.4, event.offsetX));
canvas.addEventListener("wheel", (event) => {
	event.preventDefault();
	const unit = event.deltaMode === 1 ? 16 : 1;
	if (event.ctrlKey || event.metaKey) zoom(Math.exp(Math.max(-60, Math.min(60, event.deltaY * unit)) * 0.008), event.offsetX);
	else pan((Math.abs(event.deltaX) > Math.abs(event.deltaY) ? event.deltaX : event.deltaY) * unit);
	point(null);
}, { passive: false });

// step selects the previous or next event of the same node; change selects the nearest event of an adjacent node.
function step(direction) {
	const list = rows[opened?.node]?.events ?? events;
	const from = opened ? list.indexOf(opened) : firstAfter(events, view.from) - 1;
	for (let i = from + direction; list[i]; i += direction) if (visible(list[i])) return openEvent(list[i]);
}

function change(direction) {
	const time = opened ? opened.at : (view.from + view.until) / 2;
	for (let node = (opened?.node ?? -1) + direction; rows[node]; node += direction) {
		const list = rows[node].events.filter(visible);
		if (rows[node].hidden || !list.length) continue;
		const i = Math.min(firstAfter(list, time), list.length - 1);
		return openEvent(list[i - 1] && time - list[i - 1].at < list[i].at - time ? list[i - 1] : list[i]);
	}
}

function showAll() {
	folding = false;
	glide(whole.from, whole.until);
}

// failureRange returns the time range of the failure. For a run that passed, it returns that of the last steps of the
// trace: at most twelve, and none before a gap so long that the others would be unreadable.
function failureRange() {
	if (diagram) return witnessRange();
	if (focused) {
		const length = Math.max(folded(moments.at(-1)) - folded(moments[0]), 4 * hop);
		return { from: moments[0] - length * 0.04, until: moments.at(-1) + length * 0.14 };
	}
	const last = steps.at(-1);
	if (!last) return whole;
	const since = (e) => last.at - (isMessage(e) ? e.sent : e.at);
	let length = 0;
	for (const [i, e] of steps.slice(-12).reverse().entries()) {
		if (i > 2 && since(e) > 6 * length) break;
		length = Math.max(length, since(e));
	}
	length = Math.max(length, run.until / 5000, 1000);
	return { from: last.at - length * 1.15, until: last.at + length * 0.45 };
}

function showFailure() {
	folding = focused;
	const way = failureRange();
	glide(way.from, way.until);
}

const keys = {
	"ArrowLeft": () => step(-1), "ArrowRight": () => step(1), "ArrowUp": () => change(-1), "ArrowDown": () => change(1),
	"+": () => zoom(0.6), "=": () => zoom(0.6), "-": () => zoom(1 / 0.6), "0": showAll, "f": showFailure, "i": onlyInvolved,
	"PageUp": () => pan(-stage.width * 0.8), "PageDown": () => pan(stage.width * 0.8),
	"Home": () => pan(-1e12), "End": () => pan(1e12),
	"/": () => $("search").focus(), "n": () => seek(1), "N": () => seek(-1), "Escape": () => openEvent(null),
};
document.addEventListener("keydown", (/** @type {any} */ event) => {
	if (event.target === $("search")) {
		if (event.key === "Enter") seek(event.shiftKey ? -1 : 1);
		if (event.key === "Escape") {
			search(($("search").value = ""));
			canvas.focus();
		}
		return;
	}
	if (event.ctrlKey || event.metaKey || event.altKey || !keys[event.key]) return;
	if (event.target.closest("aside") && /^(Arrow|Page|Home|End)/.test(event.key)) return; // it scrolls
	event.preventDefault();
	keys[event.key]();
});

$("search").addEventListener("input", () => search($("search").value));
$("next").addEventListener("click", () => seek(1));
$("previous").addEventListener("click", () => seek(-1));
$("in").addEventListener("click", () => zoom(0.6));
$("out").addEventListener("click", () => zoom(1 / 0.6));
$("all").addEventListener("click", showAll);
$("way").addEventListener("click", showFailure);
$("involved").addEventListener("click", onlyInvolved);
$("way").hidden = $("involved").hidden = !steps.length && !focused;
