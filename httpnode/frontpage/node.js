// Shows the status of the node and the cluster.

const number = (n) => n.toLocaleString("en");

function bytes(n) {
	const units = ["bytes", "KiB", "MiB", "GiB", "TiB"];
	let i = 0;
	for (; n >= 1024 && i < units.length - 1; i++) n /= 1024;
	return `${n.toLocaleString("en", { maximumFractionDigits: i ? 1 : 0 })} ${units[i]}`;
}

function duration(seconds) {
	for (const [unit, size] of /** @type {[string, number][]} */ ([["days", 86400], ["hours", 3600], ["minutes", 60]])) {
		if (seconds >= 2 * size) return `${Math.floor(seconds / size)} ${unit}`;
	}
	return `${Math.floor(seconds)} s`;
}

// pairs fills a description list with [name, value] rows.
function pairs(list, rows) {
	list.replaceChildren(...rows.flatMap(([name, value]) => [make("dt", name), make("dd", value)]));
}

// memberState describes the state of a member.
function memberState(m) {
	if (!m.up) return `down for ${duration(m["silent-seconds"])}`;
	if (m["disk-full"]) return "disk full";
	if (m.unconfirmed) return `${m.state}, ${number(m.unconfirmed)} writes behind`;
	return m.state;
}

function showMembers(members) {
	const table = make("table"), head = make("tr");
	for (const name of ["Shard", "Address", "State"]) head.append(make("th", name, { scope: "col" }));
	table.append(head);
	for (const m of members.toSorted((a, b) => Number(a["shard-id"]) - Number(b["shard-id"]))) {
		const line = make("tr"), address = make("td");
		address.append(make("a", m.address, { href: `${location.protocol}//${m.address}/` }));
		line.append(make("td", m["shard-id"] || "none"), address, make("td", memberState(m), { className: m.up ? "" : "bad" }));
		table.append(line);
	}
	$("members").replaceChildren(table);
}

const timeLeft = (seconds) => seconds ? `, about ${duration(Math.ceil(seconds))} left` : "";

// progressRows describes the node's lag, the data that it is receiving, and its restore.
function progressRows(s) {
	const rows = [["Lag", s["lag-seconds"] >= 1 ? duration(s["lag-seconds"]) : "none"]], t = s.transfer;
	if (t) rows.push(["Catching up", `${Math.floor(100 * t["slots-done"] / t.slots)}%, ${bytes(t.bytes)} received${timeLeft(t["seconds-left"])}`]);
	if (s["keys-to-restore"]) rows.push(["Restoring", `${number(s["keys-restored"])} of ${number(s["keys-to-restore"])} keys${timeLeft(s["restore-seconds-left"])}`]);
	return rows;
}

function showNode(s) {
	document.title = `${s.address} – Sequitur`;
	$("address").textContent = s.address;
	const problem = s.obstacle || s.unready || s.problems.map((p) => p.text).join(". ");
	$("health").textContent = problem || (s["shard-id"] ? `serves shard ${s["shard-id"]} of ${s["shard-count"]}` : "ready; it has no shard, and forwards requests");
	$("health").className = problem ? "bad" : "";
	const rows = [
		["Uptime", duration(s["uptime-seconds"])], ["Keys", number(s.keys)], ["Tombstones", number(s.tombstones)],
		["Waiting requests", number(s.waiting)], ["Reshard", s.reshard.phase], ["Leader", s.leader || "unknown"],
		...progressRows(s),
	];
	if (s["in-memory"]) rows.push(["Disk", "none (in-memory node)"]);
	else rows.push([s["disk-full"] ? "Free space (disk full)" : "Free disk space", bytes(s["disk-free-bytes"])]);
	if (s["slowest-sync-seconds"]) rows.push(["Slowest recent sync", `${number(s["slowest-sync-seconds"] * 1000)} ms`]);
	if (s["memory-most-bytes"]) rows.push(["Memory in use", `${bytes(s["memory-live-bytes"])} of ${bytes(s["memory-most-bytes"])}`]);
	if (s["cold-values"]) rows.push(["Values", `${bytes(s["resident-value-bytes"])} cached, ${bytes(s["cold-value-bytes"])} only on disk`]);
	pairs($("node"), rows);
	showMembers(s.members);
	noteChanges({
		reshard: s.reshard.phase, leader: s.leader || "unknown",
		...Object.fromEntries(s.members.map((m) => [m.address, m.up ? (m["disk-full"] ? "disk full" : m.state) : "down"])),
	});
}

let known = null; // the argument of the last call of noteChanges

// noteChanges lists the values that differ from the last call, newest first.
function noteChanges(now) {
	for (const name of known ? new Set([...Object.keys(known), ...Object.keys(now)]) : []) {
		if (known[name] === now[name]) continue;
		$("changes").prepend(make("li", `${new Date().toLocaleTimeString()} ${name}: ${now[name] ?? "no longer a member"}`));
		if ($("changes").children.length > 20) $("changes").lastChild.remove();
	}
	known = now;
	$("h-changes").parentElement.hidden = !$("changes").children.length;
}

let counted = null; // the previous sample: request counts by operation, and its time

// showRates shows the request rate of each operation.
function showRates(text) {
	const now = { at: performance.now(), count: {} };
	for (const [, operation, n] of text.matchAll(/^\w*_requests_total\{[^}]*?operation="([^"]+)"[^}]*\} (\S+)/gm)) {
		now.count[operation] = (now.count[operation] || 0) + Number(n);
	}
	if (counted) {
		const rates = Object.entries(now.count).map(([name, n]) => [name, (n - (counted.count[name] || 0)) / (now.at - counted.at) * 1000]).filter(([, n]) => n > 0);
		pairs($("rates"), rates.length ? rates.map(([name, n]) => [`${name} requests per second`, n.toLocaleString("en", { maximumSignificantDigits: 2 })]) : [["Requests per second", "none"]]);
	}
	counted = now;
}

// showProbes shows the counters of rare events (coverage probes) from the metrics.
function showProbes(text) {
	const found = [...text.matchAll(/^\w*situations_total\{[^}]*?name="([^"]+)"[^}]*\} (\d+)/gm)].filter((m) => m[2] !== "0");
	pairs($("probes"), found.map((m) => [m[1], number(Number(m[2]))]));
	if (!found.length) $("probes").append(make("dt", "None yet."));
}

let timer = 0;

// refresh shows the current status, and repeats periodically while the page is visible.
async function refresh() {
	clearTimeout(timer);
	try {
		const status = await callAPI("GET", "/sequitur/status");
		if (status.status === 200) {
			showNode(JSON.parse(status.text));
			const metrics = (await callAPI("GET", "/metrics")).text;
			showRates(metrics);
			showProbes(metrics);
		} else {
			$("health").textContent = JSON.parse(status.text).error;
			$("health").className = "bad";
			if (status.status === 401) return; // until the user enters another secret
		}
	} catch {
		$("health").textContent = "The node is not responding.";
		$("health").className = "bad";
	}
	if (!document.hidden) refreshLater();
}

// refreshLater replaces the timer, so that two overlapping refreshes do not start two loops.
function refreshLater() {
	clearTimeout(timer);
	timer = setTimeout(refresh, 2000);
}

document.addEventListener("visibilitychange", () => document.hidden || refresh());
refresh();
