import { h } from '../dom.ts';
import { tools, type Tool } from './tools.ts';

/** Chooses what a click on a server does. */
export class ToolBar {
  readonly element;
  readonly #inputs: ReadonlyMap<Tool, HTMLInputElement>;
  #tool: Tool = tools[0];

  constructor() {
    this.#inputs = new Map(
      tools.map((tool) => [tool, h('input', { type: 'radio', name: 'tool', onchange: () => (this.tool = tool) })]),
    );
    const choices = [...this.#inputs].map(([{ name, key }, input]) =>
      h('label', { title: `Key: ${key}` }, input, h('span', {}, name)),
    );
    this.element = h('fieldset', { class: 'tools' }, h('legend', {}, 'A click on a server:'), ...choices);
    this.tool = tools[0];
  }

  get tool(): Tool {
    return this.#tool;
  }

  set tool(tool: Tool) {
    this.#tool = tool;
    this.#inputs.get(tool)!.checked = true;
  }
}
