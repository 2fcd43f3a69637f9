import type { FleetMember } from './fleet.ts';
import { renderSummary, renderGrid } from './picture.ts';
import type { Step } from './script.ts';

const REDRAW_MS = 200;
const LINE_MS = 2000;
/** The number of recent log lines shown below the grid. */
const LOG_LINES = 6;

/** Shows a live grid on a terminal. Otherwise prints plain or JSON lines. */
export class Display {
  readonly #members: readonly FleetMember[];
  readonly #json: boolean;
  readonly #help: string;
  readonly #isLive: boolean;
  readonly #timer: NodeJS.Timeout;
  readonly #log: string[] = [];
  #height = 0;

  /** @param help - the help text shown below the grid */
  constructor(members: readonly FleetMember[], json: boolean, help: string) {
    this.#members = members;
    this.#json = json;
    this.#help = help;
    this.#isLive = process.stdout.isTTY && !json;
    const draw = (): void => (this.#isLive ? this.#draw() : this.say(renderSummary(members)));
    this.#timer = setInterval(draw, this.#isLive ? REDRAW_MS : LINE_MS);
    if (this.#isLive) process.stdout.write('\u001b[?25l');
  }

  say(text: string): void {
    const line = `${(performance.now() / 1000).toFixed(1).padStart(5)} s  ${text}`;
    if (this.#isLive) this.#log.push(line);
    else if (!this.#json) process.stdout.write(`${line}\n`);
  }

  tell({ what, ms }: Step): void {
    if (this.#json) process.stdout.write(`${JSON.stringify({ event: 'step', what, ms })}\n`);
    this.say(ms === null ? `not noticed in time: ${what}` : `${what}, ${(ms / 1000).toFixed(1)} s later`);
  }

  /** Draws the final state and restores the cursor. */
  stop(): void {
    clearInterval(this.#timer);
    if (!this.#isLive) return;
    this.#draw();
    process.stdout.write('\u001b[?25h');
  }

  #draw(): void {
    const lines = ['', ...renderGrid(this.#members), `  ${this.#help}`, '', ...this.#log.slice(-LOG_LINES)];
    const up = this.#height === 0 ? '' : `\u001b[${this.#height}A`;
    this.#height = lines.length;
    process.stdout.write(`${up}\r${lines.map((line) => `${line}\u001b[K\n`).join('')}\u001b[J`);
  }
}
