import { h, set, write } from '../dom.ts';
import { DEFAULT_SPEED, type Player } from './player.ts';

/** The playback speeds, in simulated milliseconds per real second. */
const SPEEDS: readonly (readonly [name: string, msPerSecond: number])[] = [
  ['1/100 speed', 10],
  ['1/50 speed', 20],
  ['1/25 speed', 40],
  ['1/10 speed', 100],
  ['real time', 1000],
];

/** The size of a manual step in simulated milliseconds: about a third of the message latency. */
const STEP_MS = 5;

/** Playback controls: pause, step, seek and speed. */
export class TimeBar {
  readonly element;
  readonly #player: Player;
  readonly #play: HTMLButtonElement;
  readonly #slider: HTMLInputElement;
  readonly #time = h('output', { class: 'time' });

  constructor(player: Player) {
    this.#player = player;
    this.#play = h('button', { type: 'button', class: 'play', title: 'Key: space', onclick: () => this.toggle() });
    this.#slider = h('input', {
      type: 'range',
      min: 0,
      'aria-label': 'Time in milliseconds',
      oninput: () => player.goTo(this.#slider.valueAsNumber),
    });
    const back = h('button', { type: 'button', title: 'Key: ←', onclick: () => this.step(-1) }, 'Back');
    const forward = h('button', { type: 'button', title: 'Key: →', onclick: () => this.step(1) }, 'Step');
    this.element = h('div', { class: 'bar' }, this.#play, back, forward, this.#slider, this.#time, speedChoice(player));
  }

  toggle(): void {
    this.#player.play(!this.#player.playing);
  }

  /** Moves by `steps` (backward if negative) and pauses. */
  step(steps: number): void {
    this.#player.goTo(this.#player.run.now + steps * STEP_MS);
  }

  draw(): void {
    const { run, playing } = this.#player;
    const now = Math.round(run.now);
    write(this.#play, playing ? 'Pause' : 'Play');
    set(this.#slider, 'max', Math.max(1, Math.ceil(run.end)));
    if (this.#slider.valueAsNumber !== now) this.#slider.value = String(now);
    write(this.#time, `${now} ms`);
  }
}

function speedChoice(player: Player): HTMLSelectElement {
  const options = SPEEDS.map(([name, ms]) => h('option', { value: ms, selected: ms === DEFAULT_SPEED }, name));
  const choice = h(
    'select',
    { 'aria-label': 'Speed', onchange: () => (player.speed = Number(choice.value)) },
    ...options,
  );
  return choice;
}
