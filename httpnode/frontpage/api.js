// Sends requests to the node, with this page's session token and client secret.

/** @type {(id: string) => any} */
const $ = (id) => document.getElementById(id);

// make creates an element. Stored data is only ever inserted as text, never as HTML.
function make(name, text = "", properties = {}) {
	return Object.assign(document.createElement(name), { textContent: text }, properties);
}

let secret = ""; // the client secret; kept only in memory

// headersWith returns the request headers for the client secret and the given token.
function headersWith(token = "") {
	const headers = /** @type {Record<string, string>} */ ({});
	if (secret) headers.Authorization = `Bearer ${secret}`;
	if (token) headers["X-Causal-Metadata"] = token;
	return headers;
}

// callAPI sends a request, and returns the status, body and token of the response.
/** @type {(method: string, path: string, options?: { body?: string, token?: string }) => Promise<any>} */
async function callAPI(method, path, { body, token } = {}) {
	const response = await fetch(path, { method, headers: headersWith(token), body, cache: "no-store", credentials: "omit" });
	const text = await response.text();
	if (response.status === 401) {
		$("login").hidden = false;
		$("login-error").textContent = secret ? "Unknown client secret." : "";
	}
	return { status: response.status, text, token: response.headers.get("X-Causal-Metadata") };
}

const sessionToken = () => ($("with").checked ? $("token").value.trim() : "");

// saveToken stores the token of a response. If the request omitted the session token, the result may be older, so it
// does not replace an existing token.
function saveToken(response) {
	if (response.token && ($("with").checked || !$("token").value)) $("token").value = response.token;
}

const quoted = (text) => `'${text.replaceAll("'", `'\\''`)}'`;

// asCurl formats a request as a curl command, without the secret.
/** @type {(method: string, path: string, options: { body?: string, token?: string }) => string} */
function asCurl(method, path, { body, token }) {
	const parts = ["curl"];
	if (location.protocol === "https:") parts.push("--cacert ca.crt");
	if (method !== "GET") parts.push("-X", method);
	if (secret) parts.push("-H", `"Authorization: Bearer $SECRET"`);
	if (token) parts.push("-H", quoted(`X-Causal-Metadata: ${token}`));
	if (body) parts.push("-d", quoted(body));
	return [...parts, quoted(location.origin + path)].join(" ");
}

$("login").addEventListener("submit", (event) => {
	event.preventDefault();
	secret = $("secret").value.trim();
	$("login").hidden = true;
	refresh();
});
