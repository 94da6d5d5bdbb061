// Runs that a seed draws, and the search for one that fails, on all processors.

const atOnce = 10; // seeds that a worker runs before it says what came of them

// seedToUse is the one that is typed in.
function seedToUse() {
	const text = $("seed").value.trim();
	if (!/^\d{1,15}$/.test(text)) throw new Error(`A seed is a whole number, like 7: ${text || "there is none"}`);
	return Number(text);
}

async function drawSeed() {
	const { capsule } = await lab.ask({ Do: "draw", System: $("system").value, Seed: String(seedToUse()) });
	return openText(capsule);
}

let searching = null; // what ends the search

async function search() {
	const system = $("system").value, first = seedToUse(), begin = performance.now();
	const workers = Array.from({ length: navigator.hardwareConcurrency || 2 }, () => new Lab(program));
	let next = first, done = 0;
	let found = /** @type {any} */ (null);
	const stopped = new Promise((resolve) => { searching = resolve; });
	$("sweep").textContent = "Stop";
	say(`Looking from seed ${first} on …`);
	const pending = new Set();
	const keepLowest = (seed, answer) => {
		if (!(found?.seed < seed)) found = { seed, answer };
	};
	const look = async (worker) => {
		while (searching && !found) {
			const seed = next;
			next += atOnce;
			pending.add(seed);
			const answer = await worker.ask({ Do: "sweep", System: system, Seed: String(seed), Seeds: atOnce });
			pending.delete(seed);
			done += atOnce;
			if (!answer.holds) keepLowest(seed, answer);
			const rate = Math.round(done / (performance.now() - begin) * 1000);
			say(`${done.toLocaleString("en")} seeds from ${first} on: no violation yet. ${rate} a second on ${workers.length} processors.`);
		}
	};
	try {
		await Promise.race([stopped, Promise.all(workers.map(look))]);
	} finally {
		for (const worker of workers) worker.end();
		searching = null;
		$("sweep").textContent = "Look for a failure";
	}
	$("seed").value = found ? next : Math.min(next, ...pending);
	if (found) openText(found.answer.capsule);
}

$("choice").addEventListener("submit", (event) => {
	event.preventDefault();
	drawSeed().catch((error) => say(error.message, true));
});
$("sweep").addEventListener("click", () => {
	if (searching) searching();
	else search().catch((error) => say(error.message, true));
});
$("shrink").addEventListener("click", async () => {
	say("Leaving out what the failure does not need …");
	try {
		show(await lab.ask({ Do: "shrink", Capsule: getText() }));
	} catch (error) {
		say(error.message, true);
	}
});
