// The side panel: details of the selected event, and the failure trace. Text from the run is never parsed as HTML.

/** @type {(id: string) => any} */
const $ = (id) => document.getElementById(id);

function make(tag, props = {}, ...children) {
	const { dataset, ...rest } = props;
	const element = Object.assign(document.createElement(tag), rest);
	Object.assign(element.dataset, dataset);
	element.append(...children);
	return element;
}

// entry returns a list item that selects an event. Steps of the causal chain are numbered.
function entry(e, headline = title(e), text = e.text, number = "") {
	const button = make("button", { dataset: { event: e.index } },
		make("span", { className: "headline" }, make("span", { className: "time" }, timeOf(e)), headline));
	if (number) button.prepend(make("span", { className: "number" }, String(number)));
	if (text) button.append(make("span", { className: "text" }, text));
	button.addEventListener("click", () => openEvent(e));
	return make("li", {}, button);
}

const list = (entries, kind = "") => make("ol", { className: "steps " + kind }, ...entries);

// openEvent selects an event, shows its details and scrolls to it. null clears the selection.
function openEvent(e) {
	opened = e;
	$("event").replaceChildren(...(e ? about(e) : hint()));
	$("event").scrollTop = 0;
	$("event").classList.toggle("empty", !e);
	for (const button of $("story").querySelectorAll("button")) {
		const current = e !== null && button.dataset.event === String(e.index);
		button.setAttribute("aria-current", current);
		if (current) button.scrollIntoView({ block: "nearest" });
	}
	if (e) reveal(e); else repaint();
}

function hint() {
	if (diagram) return [make("h2", {}, "Operation"), make("p", { className: "quiet" }, "Click an operation to see its details.")];
	return [make("h2", {}, "Event"), make("p", { className: "quiet" },
		"Click an event, a message or a fault to see its details and causes. Use the arrow keys to move between events.")];
}

function about(e) {
	if (diagram) return aboutPoint(e);
	const facts = [["Time", exact(e.at)]];
	if (isMessage(e)) facts.push(["Sent", exact(e.sent)], ["In flight", span(e.at - e.sent)]);
	const send = events[isMessage(e) ? e.cause : e.index], before = events[send?.cause];
	if (send?.kind === SENT && before && send.at > before.at) facts.push(["Waited", `${span(send.at - before.at)} for the disk`]);
	if (e.why) facts.push([e.kind === LOST ? "Lost" : "Reason", e.why]);
	const parts = [make("h2", {}, "Event"), make("h3", {}, title(e))];
	if (e.text) parts.push(make("p", { className: "said" }, e.text));
	parts.push(make("dl", {}, ...facts.flatMap(([term, text]) => [make("dt", {}, term), make("dd", {}, text)])));
	if (e.cause >= 0) parts.push(make("h2", {}, "Caused by"), list([entry(events[e.cause])]));
	if (e.cause === MISSING) parts.push(make("p", { className: "quiet" }, "Its cause is not shown."));
	if (e.effects.length) {
		const some = e.effects.slice(0, 20), rest = e.effects.length - some.length;
		parts.push(make("h2", {}, "Led to"), list(some.map((effect) => entry(effect))));
		if (rest) parts.push(make("p", { className: "quiet" }, `and ${rest} more`));
	}
	return parts;
}

function listTrace() {
	const parts = [];
	const captioned = new Set([...recentFaults, ...operations].map((item) => item.text));
	const notes = marks.slice(0, -1).filter((m) => !captioned.has(m.text)).map((m) => make("p", { className: "quiet" }, `${seconds(m.at, 1e6)} ${m.node < 0 ? "" : nameOf(m.node) + ": "}${m.text}`));
	if (focused) parts.push(...aboutConflict());
	else if (violation) {
		if (run.holds) $("way").textContent = "Trace";
		parts.push(make("h2", {}, run.holds ? "Trace" : "Failure"), make("p", { className: "verdict" }, violation.text));
		parts.push(...notes);
	}
	if (steps.length) {
		parts.push(make("h2", {}, diagram ? "The witness" : "Causal chain"));
		if (violation.chain[0].cause === MISSING) parts.push(make("p", { className: "quiet" }, "Earlier causes are not shown."));
		parts.push(list(steps.map((e) => entry(e, title(e), e.text, e.step)), "numbered"));
	}
	if (focused && notes.length) parts.push(make("h2", {}, "Also in the trace"), ...notes);
	if (faults.length) parts.push(make("h2", {}, "Faults"), list(faults.map((f) => entry(f.event, f.text, f.words ? "" : `for ${span(f.until - f.from)}`))));
	if (!parts.length && !focused) parts.push(make("h2", {}, "Run"), make("p", { className: "quiet" }, "The run had no violation and no faults."));
	$("story").replaceChildren(...parts);
}

function summarize() {
	const count = (n, one) => `${n.toLocaleString("en")} ${one}${n === 1 ? "" : "s"}`;
	const missing = run.seen - events.length;
	$("summary").textContent = diagram?.summary ?? [
		count(rows.length, "node"), seconds(run.until, 1e8), count(run.seen, "event") + (missing > 0 ? `, ${events.length.toLocaleString("en")} of them shown` : ""),
		...(faults.length ? [count(faults.length, "fault")] : []),
	].join(" · ");
	$("picture").setAttribute("aria-label", `Space-time diagram: ${$("summary").textContent}. The steps that led to the failure are listed in the side panel.`);
}

// search finds the events that contain every word of the query, in any order.
let sought = "";
function search(query) {
	sought = query.trim().toLowerCase();
	const words = sought.split(/\s+/).filter(Boolean);
	matches = !words.length ? [] : events.filter((e) => {
		e.words ??= `${title(e)} ${e.text} ${e.why}`.toLowerCase();
		return words.every((word) => e.words.includes(word));
	});
	count();
	repaint();
}

function count() {
	const at = matches.indexOf(opened);
	$("found").textContent = !sought ? "" : !matches.length ? "no match" : at < 0 ? String(matches.length) : `${at + 1} of ${matches.length}`;
	$("previous").disabled = $("next").disabled = !matches.length;
}

// seek selects the next or previous match, starting from the selected event or the middle of the view.
function seek(direction) {
	if (!matches.length) return;
	const from = opened ? opened.index : firstAfter(events, (view.from + view.until) / 2) - (direction > 0 ? 1 : 0);
	const next = direction > 0 ? matches.find((e) => e.index > from) : matches.findLast((e) => e.index < from);
	openEvent(next ?? matches.at(direction > 0 ? 0 : -1));
	count();
}
