// Reading, writing and listing keys.

const keyPath = (key) => `/key-value-store/${encodeURIComponent(key)}`;

// asJSON returns text unchanged if it is valid JSON, and otherwise as a JSON string.
function asJSON(text) {
	try {
		JSON.parse(text);
		return text;
	} catch {
		return JSON.stringify(text);
	}
}

async function send(method, key) {
	if (key === "." || key === "..") { // browsers resolve these as path segments, even if they are escaped
		$("response").replaceChildren(make("p", `Browsers cannot request the key ${key}. Use curl --path-as-is.`, { className: "bad" }));
		return;
	}
	let path = keyPath(key);
	const options = { token: sessionToken() };
	if (method === "PUT") options.body = `{"value":${asJSON($("value").value)}}`;
	if (method !== "GET" && $("copies").value) path += `?w=${$("copies").value}`;
	const shown = [make("label", "Equivalent command"), make("pre", asCurl(method, path, options))];
	try {
		const response = await callAPI(method, path, options);
		saveToken(response);
		shown.unshift(make("p", `Status ${response.status}`, { className: response.status < 500 ? "" : "bad" }), make("pre", response.text));
	} catch (error) {
		shown.unshift(make("p", `No response: ${error.message}`, { className: "bad" }));
	}
	$("response").replaceChildren(...shown);
}

$("request").addEventListener("submit", (event) => {
	event.preventDefault();
	send(event.submitter ? event.submitter.value : "GET", $("key").value);
});

let nextPage = "";

// list shows a page of keys.
async function list(path) {
	const options = { token: sessionToken() };
	$("listed").hidden = false;
	$("listed").textContent = asCurl("GET", path, options);
	const response = await callAPI("GET", path, options).catch((error) => ({ text: JSON.stringify({ error: `No response: ${error.message}` }) }));
	saveToken(response);
	const page = JSON.parse(response.text);
	if (!page.keys) {
		$("keys").append(make("li", page.error, { className: "bad" }));
		return;
	}
	for (const key of page.keys) {
		const line = make("li");
		if (typeof key === "string") {
			const button = make("button", key, { type: "button" });
			button.addEventListener("click", () => {
				$("key").value = key;
				send("GET", key);
			});
			line.append(button);
		} else {
			line.textContent = key.url; // not valid UTF-8, so it cannot be put into the form
		}
		$("keys").append(line);
	}
	if (!$("keys").children.length && !page.next) $("keys").append(make("li", "No keys found."));
	nextPage = page.next || "";
	$("more").hidden = !nextPage;
}

$("listing").addEventListener("submit", (event) => {
	event.preventDefault();
	$("keys").replaceChildren();
	list(`/key-value-store-keys?limit=50&prefix=${encodeURIComponent($("prefix").value)}`);
});
$("more").addEventListener("click", () => list(nextPage));
