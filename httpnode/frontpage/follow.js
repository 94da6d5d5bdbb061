// Watches keys and shows their updates.

const maxFollowed = 50; // lines

let following = /** @type {AbortController | null} */ (null); // aborts the current watch

// exactNumbers is a JSON reviver that preserves the text of numbers, if the browser supports it.
const exactNumbers = (_, value, written) => (typeof value === "number" && written && "rawJSON" in JSON ? /** @type {any} */ (JSON).rawJSON(written.source) : value);

// events yields the events of a watch stream, each with the id from which the stream can resume.
async function* events(prefix, last, signal) {
	const headers = { ...headersWith(), Accept: "text/event-stream", ...(last && { "Last-Event-ID": last }) };
	const response = await fetch(`/key-value-store-keys?prefix=${encodeURIComponent(prefix)}`, { headers, signal, cache: "no-store", credentials: "omit" });
	if (response.status !== 200 || !response.body) throw new Error(JSON.parse(await response.text()).error);
	const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
	let text = "";
	for (let next = await reader.read(); !next.done; next = await reader.read()) {
		const whole = (text + next.value).split("\n\n");
		text = whole.pop() ?? "";
		for (const event of whole) {
			const data = /^data: (.*)$/m.exec(event)?.[1];
			yield { id: /^id: (.*)$/m.exec(event)?.[1], ...(data && /** @type {any} */ (JSON).parse(data, exactNumbers)) };
		}
	}
}

// currentEventID returns the event id of the current state, by watching a prefix that no key has.
async function currentEventID(signal) {
	for await (const event of events(`no key begins with ${Math.random()}`, "", signal)) if (event.id) return event.id;
	throw new Error("the node has stopped");
}

function noteFollowed(text, className = "") {
	$("followed").prepend(make("li", `${new Date().toLocaleTimeString()} ${text}`, { className }));
	if ($("followed").children.length > maxFollowed) $("followed").lastChild.remove();
}

const brief = (text) => (text.length > 200 ? `${text.slice(0, 200)} …` : text);

// follow shows each later update to the keys with the prefix, until signal aborts.
async function follow(prefix, signal) {
	let last = "", silent = false;
	while (!signal.aborted) {
		try {
			last ||= await currentEventID(signal);
			noteFollowed(prefix ? `Waiting for updates to keys with the prefix ${prefix}` : "Waiting for updates");
			silent = false;
			let resyncing = false; // the stream is resending all keys, so updates cannot be identified
			for await (const event of events(prefix, last, signal)) {
				if (event.all) {
					resyncing = true;
					noteFollowed("The watch restarted; recent updates may be missing");
				}
				for (const { key, value, deleted } of resyncing ? [] : event.entries ?? []) {
					noteFollowed(`${brief(typeof key === "string" ? key : key.url)} ${deleted ? "was deleted" : `is ${brief(JSON.stringify(value))}`}`);
				}
				if (event.entries && !event.more) resyncing = false;
				last = event.id ?? last;
			}
		} catch (error) {
			if (!signal.aborted && !silent) noteFollowed(`Watch failed: ${error.message}`, "bad");
			silent = true;
		}
		await new Promise((done) => setTimeout(done, 1000));
	}
}

$("follow").addEventListener("click", () => {
	following?.abort();
	following = following ? null : new AbortController();
	$("follow").textContent = following ? "Stop" : "Watch";
	$("followed").hidden = !following;
	if (!following) return;
	$("followed").replaceChildren();
	follow($("prefix").value, following.signal);
});
