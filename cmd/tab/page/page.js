// The page: lessons, the current run, and the controls that edit it.

let program, lab, about, world;
let story = []; // the trace entries, with their elements
const past = []; // undo history of capsule texts
const stage = new Stage();
const player = new Player((at) => {
	stage.show(at);
	showTrace(at);
	write($("caption"), captionAt(at));
});

function setStatus(text, bad = false) {
	$("headline").textContent = text;
	$("headline").classList.toggle("bad", bad);
}

// captionAt returns the nodes' explanations since the latest trace entry, or else that entry.
function captionAt(at) {
	const latest = story[before(story, at)], said = world.said(at);
	if (said.length && !(latest?.at > said[0].at)) return said.slice(-3).map((t) => t.text).join(".\n");
	return latest ? latest.text : "";
}

// listTrace renders the trace. Clicking an entry seeks to its response, and its explanations are nested below it.
function listTrace(sentences) {
	story = sentences.slice(0, 400).map((s) => {
		const line = make("li"), button = make("button", "", { type: "button" }), why = make("ul");
		button.append(make("time", (s.at / 1e9).toFixed(3)), make("span", s.mark ? `${s.text} ← ${s.mark}` : s.text, { className: s.mark ? "bad" : "" }));
		button.addEventListener("click", () => { player.play(false); player.go(player.film.of(s.why?.at(-1)?.at ?? s.at)); });
		const reasons = (s.why ?? []).map((reason) => ({ at: reason.at, line: make("li", reason.text) }));
		why.append(...reasons.map((reason) => reason.line));
		line.append(button);
		if (reasons.length) line.append(why);
		return { at: s.at, text: s.text, until: Math.max(s.at, reasons.at(-1)?.at ?? 0), line, reasons };
	});
	$("story").replaceChildren(...story.map((s) => s.line));
}

// mark toggles a class only if it changes, because there may be a thousand lines to update per frame.
function mark(entry, name, on) {
	if (entry[name] === on) return;
	entry[name] = on;
	entry.line.classList.toggle(name, on);
}

let shown = null; // the latest trace entry that has begun

// showTrace expands the explanations of operations in flight, and dims future entries.
function showTrace(at) {
	const latest = story[before(story, at)];
	for (const s of story) {
		mark(s, "later", s.at > at);
		mark(s, "open", s === latest || s.at <= at && at <= s.until);
		for (const reason of s.reasons) mark(reason, "later", reason.at > at);
	}
	if (latest && latest !== shown) {
		const list = $("story"), top = latest.line.offsetTop - list.offsetTop;
		if (top < list.scrollTop || top > list.scrollTop + list.clientHeight - 120) list.scrollTop = top - 60;
	}
	shown = latest;
}

// listTicks marks faults and client requests below the time slider.
function listTicks() {
	const { film } = player, part = (at) => 100 * film.of(at) / film.length;
	$("ticks").replaceChildren(...world.faults.map((f) => {
		const tick = make("i", "", { className: "bad" });
		Object.assign(tick.style, { left: `${part(f.from)}%`, width: `${part(f.until) - part(f.from)}%` });
		return tick;
	}), ...story.filter((s) => s.reasons.length).map((s) => {
		const tick = make("i");
		tick.style.left = `${part(s.at)}%`;
		return tick;
	}));
}

// show displays a run at the given time, or else just before its violation or its first request.
function show(response, from) {
	setStatus(response.holds ? "No violation." : response.headline, !response.holds);
	if (!response.capsule) return;
	setText(response.capsule);
	if (past.at(-1) !== getText()) past.push(getText());
	$("undo").disabled = past.length < 2;
	const system = about.systems.find((s) => response.capsule.includes(`\nscenario ${s.name}\n`));
	$("system").value = system.name;
	offerNodes();
	listTrace(response.story ?? []);
	world = new World(response.run, system, Math.max(...story.map((s) => s.until)) + 5e8);
	stage.open(world, system.clients, choose);
	const wrong = response.story?.find((s) => s.mark);
	player.open(world, from ?? (wrong ? wrong.at - 5e7 : world.begins));
	listTicks();
	document.documentElement.dataset.digest = response.digest;
}

// run runs the edited capsule and seeks to the earliest change.
async function run(from = Math.min(player.at, changed(past.at(-1) ?? "", getText()) - 1e6)) {
	try {
		show(await lab.ask({ Do: "run", Capsule: getText() }), from);
		return true;
	} catch (error) {
		setStatus(error.message, true);
		$("undo").disabled = !past.length; // allow undoing the invalid edit
		return false;
	}
}

function offerNodes() {
	const system = about.systems.find((s) => s.name === $("system").value), options = () => system.nodes.map((name) => new Option(name));
	if ($("node").dataset.of === system.name) return;
	$("node").dataset.of = system.name;
	for (const id of ["node", "asked"]) $(id).replaceChildren(...options());
	$("other").replaceChildren(new Option("all others", ""), ...options());
	$("client").replaceChildren(...system.clients.map((name) => new Option(name)));
}

// choose selects a node or a link as the target of the next request or fault.
function choose(node, other) {
	player.play(false);
	for (const id of ["node", "asked"]) $(id).selectedIndex = node;
	$("other").selectedIndex = other === undefined ? 0 : other + 1;
	if (other !== undefined) $("kind").selectedIndex = 2;
	offerFault();
	$("kind").focus();
}

$("stage").addEventListener("click", (event) => {
	const link = event.target === $("figures") && stage.linkAt(event.offsetX, event.offsetY);
	if (link) choose(...link);
});

function offerFault() {
	$("with").hidden = !$("kind").value.includes("OTHER");
	$("by").hidden = !$("kind").value.includes("AMOUNT");
}

function teach(index) {
	const lesson = about.lessons[index];
	$("lesson").value = index;
	const [text, change] = lesson.text.split("Try this: ");
	$("text").replaceChildren(text, ...(change ? [make("strong", "Try this: "), change] : []));
	past.length = 0;
	setText(lesson.capsule);
	return run(null);
}

$("lesson").addEventListener("change", () => teach($("lesson").selectedIndex));
$("next").addEventListener("click", () => teach(($("lesson").selectedIndex + 1) % about.lessons.length));
$("system").addEventListener("change", offerNodes);
$("kind").addEventListener("change", offerFault);
$("amount").addEventListener("input", () => { $("by").lastElementChild.textContent = `${$("amount").value} ms`; });
$("fault").addEventListener("submit", (event) => {
	event.preventDefault();
	const other = $("other").value, kind = other ? $("kind").value : $("kind").value.replace(/ (from|->) OTHER/, "");
	addFault(player.at, $("for").value, kind.replace("NODE", $("node").value).replace("OTHER", other).replace("AMOUNT", `${$("amount").value}ms`));
	runAndPlay();
});
$("request").addEventListener("submit", (event) => {
	event.preventDefault();
	addRequest(player.at, $("client").value, $("asked").value, $("what").value);
	runAndPlay();
});

async function runAndPlay() {
	if (await run()) player.play(true);
}

$("run").addEventListener("click", runAndPlay);
$("capsule").addEventListener("keydown", (event) => {
	if (event.key === "Enter" && event.ctrlKey) runAndPlay();
});
$("undo").addEventListener("click", () => {
	const undone = getText();
	if (past.length > 1 && undone === past.at(-1)) past.pop(); // otherwise the edit never ran
	setText(past.at(-1));
	run(Math.min(player.at, changed(undone, past.at(-1)) - 1e6));
});
$("link").addEventListener("click", async () => {
	location.hash = await packed(getText());
	await navigator.clipboard?.writeText(location.href).catch(() => {}); // the address bar has the link too
	setStatus("The URL of this page now contains the run.");
});
$("draw").addEventListener("click", async () => {
	$("drawing").showModal();
	$("picture").srcdoc = (await lab.ask({ Do: "picture" })).picture;
});
for (const kind of ["dragover", "drop"]) {
	document.addEventListener(kind, async (/** @type {any} */ event) => {
		event.preventDefault();
		const file = kind === "drop" && event.dataTransfer.files[0];
		if (file) openText(await file.text());
	});
}
$("capsule").addEventListener("paste", (event) => {
	const text = event.clipboardData.getData("text");
	if (!/^capsule \d/m.test(text)) return;
	event.preventDefault();
	openText(text);
});

// openText shows a capsule that is not one of the lessons.
function openText(text) {
	$("text").textContent = "";
	$("lesson").selectedIndex = -1;
	past.length = 0;
	setText(text);
	return run(null);
}

// openLink opens the run encoded in the URL, and returns false if there is none.
async function openLink() {
	if (location.hash.length < 2) return false;
	const text = await unpacked(location.hash.slice(1)).catch(() => "");
	if (text && text !== getText()) await openText(text);
	return text !== "";
}

const brokenLink = "This link is incomplete, so its run cannot be loaded.";
addEventListener("hashchange", async () => await openLink() || location.hash.length < 2 || setStatus(brokenLink, true));

async function begin() {
	program = await compiled();
	lab = new Lab(program);
	about = { lessons: [], requests: [], ...(await lab.ask({ Do: "about" })) };
	$("system").replaceChildren(...about.systems.map((s) => new Option(s.name)));
	$("lesson").replaceChildren(...about.lessons.map((l, i) => new Option(`${i + 1}. ${l.title}`, i)));
	$("lessons").hidden = $("next").hidden = !about.lessons.length;
	$("request").hidden = !about.requests.length;
	$("what").replaceChildren(...about.requests.map((text) => new Option(text.split("# ").at(-1), text.split(" #")[0])));
	offerNodes();
	offerFault();
	if (!await openLink()) {
		if (about.lessons.length) await teach(0);
		else await drawSeed();
		if (location.hash.length > 1) setStatus(brokenLink, true);
	}
	document.documentElement.dataset.ready = String(Math.round(performance.now()));
}

begin().catch((error) => setStatus(`The simulator failed to start: ${error.message}`, true));
