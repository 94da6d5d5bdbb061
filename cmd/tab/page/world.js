// An index of a run's events, for displaying any moment of it.

// The kinds of netsim.ObservationKind.
const STARTED = 1, SENT = 2, ARRIVED = 3, LOST = 4, WOKE = 5, CRASHED = 8, TOLD = 11, BECAME = 12;

// far is the number of message hops up to which an event is attributed to a client's request.
const far = 6;

// blink is the minimum time for which a message is shown, in nanoseconds. Many are dropped as soon as they are sent.
const blink = 4e6;

// before returns the index of the last entry of a sorted list that is not after a time, or -1.
function before(list, time, of = (entry) => entry.at) {
	let low = 0, high = list.length;
	while (low < high) {
		const middle = (low + high) >> 1;
		if (of(list[middle]) <= time) low = middle + 1;
		else high = middle;
	}
	return low - 1;
}

// brief shortens the text of a message: "request 4: GET k0, …" becomes "GET k0".
const brief = (text) => text.replace(/^[a-z ]+\d+[a-z \d]*: /, "").split(", ")[0];

// members parses a node list such as "n1,n3..n5".
function members(text, names) {
	if (text === "all") return new Set(names.keys());
	return new Set(text.split(",").flatMap((part) => {
		const [first, last] = part.split("..").map((name) => names.indexOf(name));
		return last === undefined ? [first] : names.map((_, i) => i).slice(first, last + 1);
	}));
}

const onLinks = { isolate: "cut", block: "cut", clog: "slow", delay: "slow", reorder: "slow", loss: "slow", duplicate: "slow" };
const withAmount = ["delay", "reorder", "loss", "duplicate"];

// harm returns a fault's effect on the link between two nodes: "cut", "slow" for any lesser effect, or "".
function harm(text, a, b, names) {
	const [kind, ...words] = text.split(" ");
	if (kind === "partition") {
		const sides = words.join(" ").split(" | ").map((side) => members(side, names));
		const [one, other] = [a, b].map((node) => sides.findIndex((side) => side.has(node)));
		return one >= 0 && other >= 0 && one !== other ? "cut" : "";
	}
	if (!onLinks[kind]) return "";
	if (withAmount.includes(kind)) words.shift();
	const [from, to] = words.join(" ").split(/ -> | from /).map((set) => members(set, names));
	const hits = (x, y) => from.has(x) && (!to || to.has(y));
	return hits(a, b) || hits(b, a) ? onLinks[kind] : "";
}

class World {
	// The trace ends at the time end. Later requests belong to the audit.
	constructor(run, system, end) {
		const servers = system.nodes.length, known = new Set([...run.names, ...system.clients]);
		this.until = run.until;
		Object.assign(this, { names: run.names, servers, end });
		this.nodes = run.names.map((name) => ({ name, up: [], has: [] }));
		this.flights = []; // messages, in the order in which they were sent
		this.told = []; // the nodes' explanations of their actions
		const moments = new Set(); // times of events that concern a client, a fault or a process
		const near = new Uint8Array(run.events.length); // how close to a client's request an event is
		run.events.forEach(([kind, node, peer, at, sent, cause, text], i) => {
			near[i] = kind === SENT && node >= servers ? far : cause >= 0 && kind !== WOKE ? near[cause] - Number(kind === SENT && near[cause] > 0) : 0;
			switch (kind) {
			case STARTED: case CRASHED:
				this.nodes[node].up.push({ at, up: kind === STARTED });
				if (node < servers && at > 0) moments.add(at);
				break;
			case ARRIVED: case LOST:
				this.flights.push({ from: peer, to: node, sent, at: Math.max(at, sent + blink), lost: kind === LOST, near: near[i], text: brief(run.texts[text]) });
				if (near[i]) moments.add(at).add(sent);
				break;
			case BECAME:
				this.nodes[node].has.push({ at, text: run.texts[text] });
				break;
			case TOLD:
				this.told.push({ at, node, text: known.has(run.texts[text].split(" ")[0]) ? run.texts[text] : `${run.names[node]}: ${run.texts[text]}` });
				moments.add(at);
				break;
			}
		});
		this.flights.sort((a, b) => a.sent - b.sent);
		this.longest = this.flights.reduce((most, f) => Math.max(most, f.at - f.sent), 0);
		this.faults = run.faults.map((f) => ({ ...f, text: run.texts[f.text].replace(/^at \S+ (for \S+ )?/, "") }));
		this.links = run.names.slice(0, servers).flatMap((_, a) => run.names.slice(a + 1, servers).map((_, i) => [a, a + 1 + i]));
		for (const f of this.faults) f.harms = this.links.map(([a, b]) => harm(f.text, a, b, run.names));
		this.begins = Math.max(0, Math.min(this.until, ...this.flights.filter((f) => f.from >= servers).map((f) => f.sent)) - 1e6);
		for (const f of this.faults) moments.add(f.from).add(f.until);
		this.moments = [...moments].filter((at) => at <= end).sort((a, b) => a - b);
	}

	isUp(node, at) {
		const { up } = this.nodes[node];
		return up[before(up, at)]?.up ?? false;
	}

	// state returns why a node is not up.
	state(node, at) {
		return before(this.nodes[node].up, at) < 0 ? "not started" : "down";
	}

	// has returns a node's description of its own state.
	has(node, at) {
		const { has } = this.nodes[node];
		return has[before(has, at)]?.text ?? "";
	}

	// said returns the most recent group of simultaneous explanations, however old.
	said(at) {
		const end = before(this.told, at) + 1;
		let begin = end;
		while (begin > 0 && this.told[begin - 1].at === this.told[end - 1].at) begin--;
		return this.told.slice(begin, end);
	}

	faultsAt(at) {
		return this.faults.filter((f) => f.from <= at && at < f.until);
	}

	// inFlight returns the messages in flight at a time.
	inFlight(at) {
		const found = [];
		for (let i = before(this.flights, at, (f) => f.sent); i >= 0 && this.flights[i].sent >= at - this.longest; i--) {
			if (this.flights[i].at > at) found.push(this.flights[i]);
		}
		return found;
	}
}
