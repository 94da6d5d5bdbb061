"use strict";
/* global labModule */
// The simulator is a Go program. It runs in web workers, so that the page stays responsive.

/** @type {(id: string) => any} */
const $ = (id) => document.getElementById(id);

// make creates an element. Text from a run is never parsed as HTML.
const make = (name, text = "", properties = {}) => Object.assign(document.createElement(name), { textContent: text }, properties);

// compiled returns the WebAssembly module embedded in module.js.
async function compiled() {
	const packed = await (await fetch(`data:application/gzip;base64,${labModule.program}`)).blob();
	return WebAssembly.compile(await new Response(packed.stream().pipeThrough(new DecompressionStream("gzip"))).arrayBuffer());
}

// The worker's code is built from strings, because a page opened from a file cannot load worker scripts.
const workerCode = URL.createObjectURL(new Blob([labModule.glue, `
	let ask;
	self.labIsReady = (f) => { ask = f; postMessage(""); };
	onmessage = async ({ data }) => {
		if (ask) { postMessage(ask(data)); return; }
		const go = new Go();
		go.run(await WebAssembly.instantiate(data, go.importObject));
	};
`], { type: "text/javascript" }));

// Lab is one instance of the simulator. It handles one request at a time.
class Lab {
	constructor(program) {
		this.worker = new Worker(workerCode);
		this.pending = this.post(program);
	}

	post(data) {
		return new Promise((resolve, reject) => {
			this.worker.onmessage = ({ data }) => resolve(data && JSON.parse(data));
			this.worker.onerror = (error) => reject(new Error(error.message));
			this.worker.postMessage(data);
		});
	}

	// ask sends a request and resolves to its response. It rejects if the response is an error.
	ask(request) {
		this.pending = this.pending.catch(() => {}).then(() => this.post(JSON.stringify(request)));
		return this.pending.then((response) => {
			if (response.error) throw new Error(response.error);
			return response;
		});
	}

	end() {
		this.worker.terminate();
	}
}
