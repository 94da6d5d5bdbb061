// Playback of a run. It slows down around relevant events, pauses while there is text to read, and skips idle
// periods.

const slow = 0.02; // simulated seconds per second of playback
const quiet = 0.9; // maximum playback time between two events, in seconds
const reading = 1.8; // pause for a node's explanation, in seconds; shorter in long runs

// Film maps between simulated time and playback position.
class Film {
	constructor(world) {
		const explained = new Set(world.told.map((t) => t.at));
		const pause = explained.size > 60 ? 0.2 : reading;
		this.knots = [{ film: 0, at: 0 }];
		const add = (seconds, at) => this.knots.push({ film: this.knots.at(-1).film + seconds, at });
		for (const at of [...world.moments, world.end > 0 ? Math.min(world.end, world.until) : world.until]) {
			add(Math.min((at - this.knots.at(-1).at) / 1e9 / slow, quiet), at);
			if (explained.has(at)) add(pause, at);
		}
		this.length = this.knots.at(-1).film;
	}

	// at returns the simulated time at a playback position.
	at(film) {
		return this.between(film, "film", "at");
	}

	// of returns the first playback position that shows a simulated time.
	of(at) {
		const i = this.knots.findIndex((knot) => knot.at >= at);
		return i > 0 && this.knots[i].at > at ? this.between(at, "at", "film") : this.knots[i]?.film ?? this.length;
	}

	between(value, from, to) {
		const i = before(this.knots, value, (knot) => knot[from]), a = this.knots[Math.max(i, 0)], b = this.knots[i + 1];
		return b ? a[to] + (b[to] - a[to]) * (value - a[from]) / (b[from] - a[from]) : a[to];
	}
}

// Player advances through a Film and calls show with each simulated time.
class Player {
	constructor(show) {
		this.show = show;
		Object.assign(this, { film: null, position: 0, playing: false, last: 0 });
		$("play").addEventListener("click", () => this.play(!this.playing));
		$("slider").addEventListener("input", () => this.go($("slider").valueAsNumber));
		$("earlier").addEventListener("click", () => this.step(-1));
		$("later").addEventListener("click", () => this.step(1));
	}

	get at() {
		return this.film ? this.film.at(this.position) : 0;
	}

	// open loads a run and seeks to a time.
	open(world, at) {
		this.world = world;
		this.film = new Film(world);
		$("slider").max = this.film.length;
		this.go(this.film.of(at));
	}

	go(position) {
		this.position = Math.max(0, Math.min(position, this.film.length));
		const at = this.at, time = `${(at / 1e9).toFixed(3)} s`;
		$("slider").value = this.position;
		$("slider").setAttribute("aria-valuetext", time);
		$("time").textContent = time;
		this.show(at);
	}

	// step seeks to the next or previous event.
	step(direction) {
		this.play(false);
		const { moments } = this.world, i = before(moments, this.at, (moment) => moment);
		const next = direction > 0 ? i + 1 : moments[i] < this.at ? i : i - 1;
		if (moments[next] !== undefined) this.go(this.film.of(moments[next]));
	}

	play(on) {
		if (on && this.position >= this.film.length) this.position = this.film.of(this.world.begins);
		if (on && !this.playing) requestAnimationFrame((now) => { this.last = now; this.frame(now); });
		this.playing = on;
		$("play").textContent = on ? "Pause" : "Play";
	}

	frame(now) {
		if (!this.playing) return;
		this.go(this.position + (now - this.last) / 1000 * Number($("speed").value));
		this.last = now;
		if (this.position >= this.film.length) this.play(false);
		else requestAnimationFrame((next) => this.frame(next));
	}
}
