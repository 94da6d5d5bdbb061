// Runs generated from a seed, and the parallel search for a failing seed.

const batchSize = 10; // seeds per request to a worker

// seedToUse returns the seed in the input field.
function seedToUse() {
	const text = $("seed").value.trim();
	if (!/^\d{1,15}$/.test(text)) throw new Error(`The seed must be a whole number such as 7, got "${text}".`);
	return Number(text);
}

async function drawSeed() {
	const { capsule } = await lab.ask({ Do: "draw", System: $("system").value, Seed: String(seedToUse()) });
	return openText(capsule);
}

let searching = null; // a function that stops the search

async function search() {
	const system = $("system").value, first = seedToUse(), begin = performance.now();
	const workers = Array.from({ length: navigator.hardwareConcurrency || 2 }, () => new Lab(program));
	let next = first, done = 0;
	let found = /** @type {any} */ (null);
	const stopped = new Promise((resolve) => { searching = resolve; });
	$("sweep").textContent = "Stop";
	setStatus(`Searching from seed ${first} …`);
	const pending = new Set();
	const keepLowest = (seed, response) => {
		if (!(found?.seed < seed)) found = { seed, response };
	};
	const look = async (worker) => {
		while (searching && !found) {
			const seed = next;
			next += batchSize;
			pending.add(seed);
			const response = await worker.ask({ Do: "sweep", System: system, Seed: String(seed), Seeds: batchSize });
			pending.delete(seed);
			done += batchSize;
			if (!response.holds) keepLowest(seed, response);
			const rate = Math.round(done / (performance.now() - begin) * 1000);
			setStatus(`${done.toLocaleString("en")} seeds starting at ${first}: no violation yet. ${rate} seeds per second on ${workers.length} processors.`);
		}
	};
	try {
		await Promise.race([stopped, Promise.all(workers.map(look))]);
	} finally {
		for (const worker of workers) worker.end();
		searching = null;
		$("sweep").textContent = "Search for a failure";
	}
	$("seed").value = found ? next : Math.min(next, ...pending);
	if (found) openText(found.response.capsule);
}

$("choice").addEventListener("submit", (event) => {
	event.preventDefault();
	drawSeed().catch((error) => setStatus(error.message, true));
});
$("sweep").addEventListener("click", () => {
	if (searching) searching();
	else search().catch((error) => setStatus(error.message, true));
});
$("shrink").addEventListener("click", async () => {
	setStatus("Shrinking the failure …");
	try {
		show(await lab.ask({ Do: "shrink", Capsule: getText() }));
	} catch (error) {
		setStatus(error.message, true);
	}
});
