import { MultiBar, Presets, type SingleBar } from 'cli-progress';
import type { NodeId } from 'quorate/core';
import type { Progress } from './progress.ts';

/** The client's view of the leader. */
interface Leadership {
  readonly leader: NodeId | null;
  readonly term: number;
}

/** Reports the run's progress on standard error. */
export interface Reporter {
  /** Logs a message. */
  say(text: string): void;
  /** Starts displaying progress. */
  follow(progress: Progress, leadership: Leadership): void;
  /** Shows the final state and stops. Idempotent. */
  stop(): void;
}

/** Shows a progress bar on a terminal, and otherwise a plain line every two seconds. */
export function createReporter(stream: NodeJS.WriteStream = process.stderr): Reporter {
  return stream.isTTY ? new BarReporter(stream) : new LineReporter(stream);
}

/** The sampling interval, and the number of samples over which the speed is averaged. */
const TICK_MS = 100;
const SPEED_TICKS = 10;
const LINE_MS = 2000;

/** Samples the progress periodically. */
class ProgressSampler {
  readonly #progress: Progress;
  readonly #leadership: Leadership;
  readonly #timer: NodeJS.Timeout;
  #samples: { readonly at: number; readonly writes: number }[] = [];

  constructor(progress: Progress, leadership: Leadership, tick: () => void) {
    this.#progress = progress;
    this.#leadership = leadership;
    this.#timer = setInterval(() => {
      this.#sample();
      tick();
    }, TICK_MS);
  }

  get writes(): number {
    return this.#progress.acknowledged;
  }

  get total(): number {
    return this.#progress.total;
  }

  /** Extra fields for the progress bar. */
  get payload(): { readonly speed: string; readonly leader: string; readonly term: number } {
    const [first, last] = [this.#samples[0], this.#samples.at(-1)];
    const ms = first === undefined ? 0 : last!.at - first.at;
    const speed = ms === 0 ? 0 : ((last!.writes - first!.writes) / ms) * 1000;
    const { leader, term } = this.#leadership;
    return { speed: Math.round(speed).toLocaleString('en'), leader: leader ?? 'none', term };
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #sample(): void {
    this.#samples.push({ at: performance.now(), writes: this.writes });
    if (this.#samples.length > SPEED_TICKS) this.#samples.shift();
  }
}

class BarReporter implements Reporter {
  readonly #bars: MultiBar;
  #bar: SingleBar | null = null;
  #sampler: ProgressSampler | null = null;

  constructor(stream: NodeJS.WriteStream) {
    this.#bars = new MultiBar(
      {
        stream,
        format: '{bar} {percentage} % | {value}/{total} | {speed} ops/s | leader {leader}, term {term}',
        barsize: 16, // so that the line fits into 80 columns
        hideCursor: true,
        gracefulExit: false, // the demo handles Ctrl-C itself
        stopOnComplete: false,
      },
      Presets.shades_classic,
    );
  }

  say(text: string): void {
    // `MultiBar.log` prints only when a bar is redrawn.
    if (this.#bar === null) process.stderr.write(`${stamp(text)}\n`);
    else this.#bars.log(`${stamp(text)}\n`);
  }

  follow(progress: Progress, leadership: Leadership): void {
    const sampler = new ProgressSampler(progress, leadership, () => this.#bar?.update(sampler.writes, sampler.payload));
    this.#sampler = sampler;
    this.#bar = this.#bars.create(sampler.total, 0, sampler.payload);
  }

  stop(): void {
    if (this.#sampler === null) return;
    this.#sampler.stop();
    this.#bar?.update(this.#sampler.writes, this.#sampler.payload);
    this.#bars.stop();
    this.#sampler = null;
    this.#bar = null;
  }
}

class LineReporter implements Reporter {
  readonly #stream: NodeJS.WriteStream;
  #sampler: ProgressSampler | null = null;

  constructor(stream: NodeJS.WriteStream) {
    this.#stream = stream;
  }

  say(text: string): void {
    this.#stream.write(`${stamp(text)}\n`);
  }

  follow(progress: Progress, leadership: Leadership): void {
    let ticks = 0;
    const sampler = new ProgressSampler(progress, leadership, () => {
      if (++ticks % (LINE_MS / TICK_MS) === 0) this.#logProgress(sampler);
    });
    this.#sampler = sampler;
  }

  stop(): void {
    this.#sampler?.stop();
    this.#sampler = null;
  }

  #logProgress({ writes, total, payload: { speed, leader, term } }: ProgressSampler): void {
    this.say(`${writes} of ${total} writes, ${speed} ops/s, leader ${leader}, term ${term}`);
  }
}

/** Prefixes a message with the seconds since the demo started. */
function stamp(text: string): string {
  return `${(performance.now() / 1000).toFixed(1).padStart(5)} s  ${text}`;
}
