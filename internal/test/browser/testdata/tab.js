// A page as people write it: plain fetch, the token of the last answer, and an EventSource that is left to itself.

/* exported count, follow, failures */
var secret = "", token = "", wrong = [], told = 0, seen = 0, failures = 0, source;

// remember keeps the token of the latest response.
function remember(latest) {
	token = latest;
}

async function call(method, key, value, headers = {}) {
	for (;; await new Promise((done) => setTimeout(done, 100))) {
		const answer = await fetch("/key-value-store/" + key, {
			method, body: value && JSON.stringify({ value }),
			headers: { ...headers, ...(token && { "X-Causal-Metadata": token }), ...(secret && { Authorization: "Bearer " + secret }) },
		}).catch(() => ({ status: 503 }));
		if (answer.status >= 500) continue;
		const body = await answer.json();
		if (body.code === "drop-metadata") {
			remember("");
			continue;
		}
		remember(body["causal-metadata"]);
		if (token !== answer.headers.get("X-Causal-Metadata")) wrong.push(`${method} ${key}: ${answer.status} with the token of another answer`);
		return { ...body, status: answer.status, tag: answer.headers.get("ETag") };
	}
}

// read reads the counter, and a key that never changes.
async function read() {
	const answer = await call("GET", "count");
	if (!(answer.value?.n >= seen)) wrong.push(`read ${answer.value?.n} after ${seen}`);
	seen = answer.value?.n;
	await call("GET", "constant");
	return answer;
}

// count writes the next number, in a value that is worth compressing.
async function count(n) {
	const answer = await call("PUT", "count", { n, filler: "x".repeat(2000) }, { "If-Match": (await read()).tag });
	if (answer.status !== 200 && answer.value?.n !== n) wrong.push(`writing ${n}: ${answer.error}`);
	seen = n;
}

function follow() {
	if (secret) document.cookie = `sequitur_secret=${secret}; Path=/key-value-store-keys; Secure; SameSite=Strict`;
	source = new EventSource("/key-value-store-keys?prefix=count");
	source.onmessage = (event) => {
		for (const { value } of JSON.parse(event.data).entries) {
			if (value.n < told) wrong.push(`told of ${value.n} after ${told}`);
			told = value.n;
		}
	};
	source.onerror = () => {
		failures++;
		if (source.readyState === EventSource.CLOSED) wrong.push("the stream is closed for good");
	};
}
