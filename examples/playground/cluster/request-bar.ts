import { h, write } from '../dom.ts';
import { SERVERS } from './cluster.ts';
import { formatLink } from './link.ts';
import type { Player } from './player.ts';
import { Run } from './run.ts';

/** How many servers a new cluster may have. */
const SIZES = [1, 3, 5, 7];

/** The percentages of messages that may be lost. */
const LOSSES = [0, 10, 25, 50];

/** Cluster-wide controls: write, add a server, set message loss, restart and share. */
export class RequestBar {
  readonly element;
  readonly #player: Player;
  readonly #loss: HTMLSelectElement;

  constructor(player: Player) {
    this.#player = player;
    this.#loss = lossChoice(player);
    const write = h('button', { type: 'button', class: 'primary', title: 'Key: n', onclick: () => this.write() });
    write.append('Write to the leader');
    this.element = h(
      'div',
      { class: 'bar' },
      write,
      h('button', { type: 'button', title: 'Key: a', onclick: () => this.add() }, 'Add a server'),
      this.#loss,
      restartChoice(player),
      shareButton(player),
    );
  }

  /** Sends a write to the most recent leader. */
  write(): void {
    const { lastLeader } = this.#player.run.cluster;
    if (lastLeader !== null) this.#player.act({ type: 'write', node: lastLeader.id });
  }

  /** Adds the first non-member that has not lost its disk. */
  add(): void {
    const { cluster } = this.#player.run;
    const members = cluster.members();
    const node = SERVERS.find((id) => !members.includes(id) && !cluster.server(id).lost);
    if (node !== undefined) this.#player.act({ type: 'add', node });
  }

  draw(): void {
    const { loss } = this.#player.run.cluster;
    if (document.activeElement !== this.#loss) this.#loss.value = String(loss);
  }
}

function lossChoice(player: Player): HTMLSelectElement {
  const shares = LOSSES.map((percent) =>
    h('option', { value: percent }, percent === 0 ? 'No losses' : `Lose ${percent} %`),
  );
  const lose = (): void => player.act({ type: 'lose', percent: Number(choice.value) });
  const choice = h('select', { 'aria-label': 'Lost messages', onchange: lose }, ...shares);
  return choice;
}

function restartChoice(player: Player): HTMLSelectElement {
  const restart = (): void => {
    const seed = Math.floor(Math.random() * 2 ** 32);
    player.show(new Run({ seed, size: Number(choice.value), actions: [] }));
    choice.selectedIndex = 0;
  };
  const sizes = SIZES.map((size) => h('option', { value: size }, `with ${size} server${size === 1 ? '' : 's'}`));
  const choice = h(
    'select',
    { 'aria-label': 'Start again', onchange: restart },
    h('option', {}, 'Start again …'),
    ...sizes,
  );
  return choice;
}

/** Puts a link to the run into the address bar, and copies it where the browser allows that. */
function shareButton(player: Player): HTMLButtonElement {
  const share = (): void => {
    location.replace(`#${formatLink(player.run, player.run.end)}`);
    navigator.clipboard.writeText(location.href).then(
      () => write(button, 'Link copied'),
      () => write(button, 'See the address bar'),
    );
  };
  const button = h(
    'button',
    { type: 'button', title: 'A link that shows this run to others', onclick: share },
    'Copy link',
  );
  return button;
}
