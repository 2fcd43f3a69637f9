import type { NodeId } from 'quorate/core';
import { h, set } from '../dom.ts';
import { linkOf, type Cluster } from './cluster.ts';

/** A button per network link, equivalent to clicking the link in the diagram. */
export class Links {
  readonly element;
  readonly #buttons = new Map<string, HTMLButtonElement>();
  readonly #list = h('div', { class: 'bar' });
  readonly #toggle: (a: NodeId, b: NodeId) => void;
  #members = '';

  /** @param toggle - cuts or restores a link */
  constructor(toggle: (a: NodeId, b: NodeId) => void) {
    this.#toggle = toggle;
    this.element = h('details', {}, h('summary', {}, 'Cut single links'), this.#list);
  }

  draw(cluster: Cluster): void {
    const members = cluster.members();
    if (this.#members !== members.join()) this.#arrange(members);
    for (const [link, button] of this.#buttons) set(button, 'aria-pressed', String(cluster.cut.has(link)));
  }

  #arrange(members: readonly NodeId[]): void {
    this.#members = members.join();
    this.#buttons.clear();
    for (const a of members) {
      for (const b of members) {
        if (a < b) this.#buttons.set(linkOf(a, b), this.#button(a, b));
      }
    }
    this.#list.replaceChildren(...this.#buttons.values());
  }

  #button(a: NodeId, b: NodeId): HTMLButtonElement {
    return h('button', { type: 'button', onclick: () => this.#toggle(a, b) }, `${a}–${b}`);
  }
}
