"use strict";
/* global labModule */
// The laboratory is a Go program. It runs in workers, so that the page answers meanwhile.

/** @type {(id: string) => any} */
const $ = (id) => document.getElementById(id);

// make makes an element. What a run says comes in as text.
const make = (name, text = "", properties = {}) => Object.assign(document.createElement(name), { textContent: text }, properties);

// compiled is the program of module.js.
async function compiled() {
	const packed = await (await fetch(`data:application/gzip;base64,${labModule.program}`)).blob();
	return WebAssembly.compile(await new Response(packed.stream().pipeThrough(new DecompressionStream("gzip"))).arrayBuffer());
}

// The code of a worker comes from texts, since a page that was opened as a file may load none.
const workerCode = URL.createObjectURL(new Blob([labModule.glue, `
	let ask;
	self.labIsReady = (f) => { ask = f; postMessage(""); };
	onmessage = async ({ data }) => {
		if (ask) { postMessage(ask(data)); return; }
		const go = new Go();
		go.run(await WebAssembly.instantiate(data, go.importObject));
	};
`], { type: "text/javascript" }));

// Lab is one such program, which answers one question after the other.
class Lab {
	constructor(program) {
		this.worker = new Worker(workerCode);
		this.turn = this.post(program);
	}

	post(data) {
		return new Promise((resolve, reject) => {
			this.worker.onmessage = ({ data }) => resolve(data && JSON.parse(data));
			this.worker.onerror = (error) => reject(new Error(error.message));
			this.worker.postMessage(data);
		});
	}

	// ask resolves to the answer; what cannot be done is an error.
	ask(question) {
		this.turn = this.turn.catch(() => {}).then(() => this.post(JSON.stringify(question)));
		return this.turn.then((answer) => {
			if (answer.error) throw new Error(answer.error);
			return answer;
		});
	}

	end() {
		this.worker.terminate();
	}
}
