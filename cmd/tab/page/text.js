// The capsule editor: one field for the header, and one for the faults and operations.

const units = { ns: 1, us: 1e3, "µs": 1e3, ms: 1e6, s: 1e9, m: 6e10, h: 3.6e12 };

// nanoseconds parses a time such as "5.5s".
function nanoseconds(text) {
	const [, number, unit] = /^([\d.]+)(\D+)$/.exec(text) ?? [];
	return Number(number) * units[unit];
}

const getText = () => `${$("head").value.trimEnd()}\n\n${$("capsule").value.trimEnd()}\n`;

function setText(text) {
	const begin = text.search(/^faults$/m);
	$("head").value = begin < 0 ? "" : text.slice(0, begin).trimEnd();
	$("capsule").value = begin < 0 ? text : text.slice(begin);
}

// changed returns the earliest time on a line that differs between two capsules, or Infinity.
function changed(one, other) {
	const [a, b] = [one, other].map((text) => text.split("\n"));
	const lines = [...a.filter((line) => !b.includes(line)), ...b.filter((line) => !a.includes(line))];
	return Math.min(...lines.map((line) => nanoseconds(/^at (\S+)/.exec(line)?.[1] ?? "")).filter((at) => at >= 0));
}

// addFault and addRequest add a line to the capsule.
function addFault(at, long, what) {
	$("capsule").value = $("capsule").value.replace(/^faults\n/m, `faults\nat ${seconds(at)} for ${long} ${what}\n`);
}

function addRequest(at, client, node, what) {
	const text = $("capsule").value.trimEnd();
	const numbers = [...text.matchAll(new RegExp(`^at \\S+ ${client}-(\\d+) `, "gm"))].map((m) => Number(m[1]));
	$("capsule").value = `${text}\nat ${seconds(at)} ${client}-${Math.max(0, ...numbers) + 1} ${node} ${what} within 3s\n`;
}

const seconds = (at) => `${(at / 1e9).toFixed(3)}s`;

// packed compresses a capsule for use in a URL, and unpacked reverses that.
async function packed(text) {
	const bytes = new Uint8Array(await new Response(new Blob([text]).stream().pipeThrough(new CompressionStream("deflate-raw"))).arrayBuffer());
	return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
}

function unpacked(hash) {
	const bytes = Uint8Array.from(atob(hash), (c) => c.charCodeAt(0));
	return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate-raw"))).text();
}
