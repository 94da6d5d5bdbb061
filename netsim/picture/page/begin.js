// Startup, and redrawing after a change of theme or size, or for printing.

function restyle() {
	readInk();
	readFonts();
	paintLegend();
}

function begin() {
	if (diagram) beginDiagram();
	restyle();
	pen.font = font(13, 600); // the font of the node names
	stage.left = Math.max(56, Math.min(150, 31 + Math.max(...rows.map((row) => pen.measureText(row.name).width))));
	summarize();
	listTrace();
	Object.assign(view, failureRange());
	show(view.from, view.until);
	if (focused) writeCaption();
	if (operations.length) onlyInvolved();
	else if (focused && arrows.length) hideSilent();
	openEvent(focused ? null : steps.at(-1) ?? null);
	$("story").scrollTop = 0;
	count();
	new ResizeObserver(resize).observe($("stage"));
	resize();
}

matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
	restyle();
	resize();
});

// For printing, the diagram has a fixed size, a higher resolution and a white background.
const paper = { width: 1040, height: 500 };
addEventListener("beforeprint", () => {
	printing = true;
	document.documentElement.classList.add("printing");
	restyle();
	canvas.width = paper.width * 3;
	canvas.height = paper.height * 3;
	arrange(paper.width, paper.height);
	paint(pen, 3);
});
addEventListener("afterprint", () => {
	printing = false;
	document.documentElement.classList.remove("printing");
	restyle();
	resize();
});

begin();
requestAnimationFrame(() => requestAnimationFrame(() => {
	document.documentElement.dataset.ready = String(Math.round(performance.now())); // in milliseconds, for measurements
}));
