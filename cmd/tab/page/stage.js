// Renders one moment: the nodes and clients, their links, and the messages in flight.

class Stage {
	constructor() {
		this.links = $("links").getContext("2d");
		this.messages = $("messages").getContext("2d");
		new ResizeObserver(() => this.resize()).observe($("stage"));
		matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.resize());
	}

	// open creates the elements for a run. Clients that send no requests are omitted.
	open(world, clients, choose) {
		this.world = world;
		this.choose = choose;
		const senders = new Set(world.flights.filter((f) => f.sent <= world.end).map((f) => f.from));
		this.figures = world.names.map((name, node) => {
			const client = node >= world.servers;
			if (client && !senders.has(node)) return null;
			const figure = make(client ? "div" : "button", "", { className: client ? "client" : "node" });
			if (!client) {
				figure.type = "button";
				figure.addEventListener("click", () => choose(node));
			}
			const state = make("i"), has = make("span");
			figure.append(make("b", client ? clients[node - world.servers] ?? name : name), " ", state, has);
			return { figure, state, has, client };
		});
		$("figures").replaceChildren(...this.figures.filter(Boolean).map((f) => f.figure));
		this.resize();
	}

	// resize lays out the nodes in a ring, with the clients below.
	resize() {
		if (!this.world) return;
		const { clientWidth: width, clientHeight: height } = $("stage"), { servers } = this.world;
		const clients = this.figures.filter((f) => f?.client);
		const angles = this.figures.slice(0, servers).map((_, i) => (i - 0.5) / servers * 2 * Math.PI - Math.PI / 2);
		const heights = angles.map(Math.sin), top = Math.min(...heights), range = Math.max(...heights) - top;
		for (const [node, f] of this.figures.entries()) {
			if (!f) continue;
			f.x = width * (f.client ? (clients.indexOf(f) + 0.5) / clients.length : 0.5 + 0.36 * Math.cos(angles[node]));
			f.y = f.client ? height - 38 : 40 + (height - 170) * (range > 0.01 ? (heights[node] - top) / range : 0.5);
			Object.assign(f.figure.style, { left: `${f.x}px`, top: `${f.y}px`, maxWidth: f.client ? `${width / clients.length - 6}px` : "" });
			[f.wide, f.high] = [f.figure.offsetWidth / 2, f.figure.offsetHeight / 2];
		}
		const style = getComputedStyle(document.documentElement);
		this.ink = Object.fromEntries(["ink", "rule", "muted", "strong", "message", "paper"].map((name) => [name, style.getPropertyValue(`--${name}`)]));
		for (const pen of [this.links, this.messages]) {
			Object.assign(pen.canvas, { width: width * devicePixelRatio, height: height * devicePixelRatio });
			pen.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);
			pen.font = `12px ${getComputedStyle(document.body).fontFamily}`;
		}
		this.drawn = null;
		if (this.at !== undefined) this.show(this.at);
	}

	show(at) {
		this.at = at;
		const { world } = this, faults = world.faultsAt(at);
		const speaking = new Set(world.said(at).filter((t) => at - t.at < 5e7).map((t) => t.node));
		this.figures.forEach((f, node) => {
			if (!f) return;
			const up = f.client || world.isUp(node, at);
			const paused = faults.some((fault) => fault.text.startsWith("pause ") && fault.nodes.includes(node));
			write(f.state, !up ? world.state(node, at) : paused ? "paused" : "");
			write(f.has, up ? world.has(node, at) : "");
			f.figure.classList.toggle("down", !up);
			f.figure.classList.toggle("speaks", speaking.has(node));
		});
		this.drawLinks(faults);
		this.drawMessages(at);
	}

	drawLinks(faults) {
		const now = faults.map((f) => f.event).join();
		if (now === this.drawn) return;
		this.drawn = now;
		const pen = this.links;
		pen.clearRect(0, 0, $("stage").clientWidth, $("stage").clientHeight);
		this.world.links.forEach(([a, b], i) => {
			const harms = faults.map((f) => f.harms[i]), cut = harms.includes("cut"), slow = harms.includes("slow");
			pen.strokeStyle = cut || slow ? this.ink.strong : this.ink.rule;
			pen.lineWidth = cut || slow ? 1.5 : 1;
			pen.setLineDash(cut ? [2, 10] : slow ? [10, 5] : []);
			pen.beginPath();
			pen.moveTo(this.figures[a].x, this.figures[a].y);
			pen.lineTo(this.figures[b].x, this.figures[b].y);
			pen.stroke();
		});
	}

	// drawMessages draws the messages in flight. Those caused by a request are larger, and labeled if there is room.
	drawMessages(at) {
		const pen = this.messages, right = $("stage").clientWidth - 4, texts = [];
		pen.clearRect(0, 0, right + 4, $("stage").clientHeight);
		for (const flight of this.world.inFlight(at)) {
			const from = this.figures[flight.from], to = this.figures[flight.to];
			if (!from || !to) continue;
			const { x, y } = along(from, to, (at - flight.sent) / (flight.at - flight.sent) * (flight.lost ? 0.5 : 1));
			pen.fillStyle = flight.lost ? this.ink.strong : flight.near ? this.ink.message : this.ink.muted;
			pen.beginPath();
			pen.arc(x, y, flight.near ? 6 : 2.5, 0, 7);
			pen.fill();
			if (!flight.near) continue;
			const text = (flight.lost ? "lost: " : "") + (flight.text.length > 34 ? `${flight.text.slice(0, 33)}…` : flight.text);
			const width = pen.measureText(text).width + 6, left = Math.max(4, Math.min(x - width / 2, right - width)), top = y - 26;
			if (texts.some((t) => left < t.left + t.width && t.left < left + width && Math.abs(top - t.top) < 17)) continue;
			texts.push({ left, top, width });
			pen.fillStyle = this.ink.paper;
			pen.fillRect(left, top, width, 17);
			pen.fillStyle = this.ink.ink;
			pen.fillText(text, left + 3, top + 13);
		}
	}

	// linkAt returns the link near a point.
	linkAt(x, y) {
		return this.world.links.find(([a, b]) => {
			const p = this.figures[a], q = this.figures[b], length = Math.hypot(q.x - p.x, q.y - p.y);
			const way = ((x - p.x) * (q.x - p.x) + (y - p.y) * (q.y - p.y)) / length;
			return way > 0 && way < length && Math.abs((x - p.x) * (q.y - p.y) - (y - p.y) * (q.x - p.x)) / length < 8;
		});
	}
}

// along interpolates between the edges of two figures.
function along(from, to, part) {
	const dx = to.x - from.x, dy = to.y - from.y;
	const edge = (f) => Math.min(0.5, f.wide / Math.abs(dx || 1e-9), f.high / Math.abs(dy || 1e-9));
	const begin = edge(from), way = begin + (1 - begin - edge(to)) * part;
	return { x: from.x + dx * way, y: from.y + dy * way };
}

// write sets an element's text only if it differs, which is cheaper and avoids screen reader announcements.
function write(element, text) {
	if (element.textContent !== text) element.textContent = text;
}
