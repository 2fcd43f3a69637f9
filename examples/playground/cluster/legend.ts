import { h, svg } from '../dom.ts';
import { tools } from './tools.ts';

/** The message shapes used in the diagram, and their meanings. */
const MESSAGES: readonly (readonly [kind: string, text: string, meaning: string])[] = [
  ['ask', '?', 'asks for a vote'],
  ['yes', '✓', 'yes'],
  ['no', '✕', 'no'],
  ['heartbeat', '', 'heartbeat'],
  ['entries', '1', 'entry of the log'],
  ['reply', '', 'received'],
];

/** Builds the legend of message shapes. */
export function legend(): HTMLElement {
  const messages = MESSAGES.map(([kind, text, meaning]) => {
    const mark = svg(
      'g',
      { class: `flight ${kind}` },
      svg('circle', { r: 6 }),
      svg('rect', BOX),
      svg('text', { y: 4 }, text),
    );
    const picture = svg('svg', { viewBox: '-12 -12 24 24', class: 'stage', 'aria-hidden': 'true' }, mark);
    return h('li', {}, picture, meaning);
  });
  return h('ul', { class: 'legend' }, ...messages);
}

const BOX = { x: -11, y: -9, width: 22, height: 18, rx: 4 };

const KEYS: readonly (readonly [key: string, meaning: string])[] = [
  ['1 to 9', 'click the server of that number'],
  ...tools.map(({ key, name }) => [key, `a click means “${name}”`] as const),
  ['n', 'write to the leader'],
  ['a', 'add a server'],
  ['space', 'pause time, or play'],
  ['← →', 'back or on by a step'],
];

/** Builds the list of keyboard shortcuts. */
export function keyList(): HTMLElement {
  const rows = KEYS.flatMap(([key, meaning]) => [h('dt', {}, h('kbd', {}, key)), h('dd', {}, meaning)]);
  return h('details', {}, h('summary', {}, 'Keys'), h('dl', { class: 'keys' }, ...rows));
}
