/**
 * Renders the result of a linearizability check as an HTML page. The "culprit" is the operation that could not be
 * linearized.
 */
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import type { LinearizabilityResult } from './check.ts';
import type { History } from './history.ts';
import { describeOperation, escapeXml, truncate, type Describe } from './labels.ts';
import type { TimelineItem } from './layout.ts';
import { drawTimeline, type Drawing } from './svg.ts';

/** Options of {@link renderTimeline}. */
export interface TimelineOptions<Input, Output> {
  /** The heading. @defaultValue a summary of the result */
  readonly title?: string;
  /** Returns the label of an operation's bar. @defaultValue the fields of input and output: `put "a" 1`, `read → 2` */
  readonly describe?: Describe<Input, Output>;
  /**
   * The maximum number of operations to draw. For a violation, two thirds come before the culprit and one third after
   * it. Otherwise the first operations are drawn.
   *
   * @defaultValue 40, which is still readable
   */
  readonly maxOperations?: number;
}

/** The maximum length of a bar's label. */
const LABEL_LENGTH = 30;
/** The maximum length of a state's description. */
const STATE_LENGTH = 300;

/** How many operations of the order are listed below the timeline. */
const MAX_LISTED = 15;

/**
 * Renders a checked history as a self-contained HTML page, without scripts. The timeline has a lane for each process,
 * and a bar from call to return for each operation, numbered by its position in the order found. For a violation, only
 * the affected partition is drawn, with the offending operation in red. The timeline is an `<svg>` element that also
 * works on its own.
 *
 * @returns HTML
 * @throws `InvalidOptionError`
 */
export function renderTimeline<Input, Output>(
  history: History<Input, Output>,
  result: LinearizabilityResult,
  options: TimelineOptions<Input, Output> = {},
): string {
  checkOptionKeys('renderTimeline', options, 'title describe maxOperations');
  const maxOperations = checkNumber('maxOperations', options.maxOperations ?? 40, { min: 1 });
  const describe = options.describe ?? describeOperation;
  const title = options.title ?? titleOf(result);
  const all = inOrderOfCalls(history, result);
  const culprit = result.verdict === 'violation' ? result.culprit : null;
  const window = windowOf(all, culprit, maxOperations);
  const numbers = numbersOf(result);
  const shown = all.slice(window.from, window.to).map((index): TimelineItem => ({
    index,
    operation: history[index]!,
    label: truncate(describe(history[index]!), LABEL_LENGTH),
    number: numbers.get(index) ?? null,
  }));
  return page(title, [
    `<p>${summaryOf(history, result, describe)}</p>`,
    legend(culprit !== null),
    picture(drawTimeline(shown, culprit, title)),
    `<p class="note">${captionOf(window, all.length)}</p>`,
    ...(result.verdict === 'violation' ? [listing(history, result.prefix, describe)] : []),
  ]);
}

function titleOf(result: LinearizabilityResult): string {
  if (result.verdict === 'ok') return 'Linearizable';
  if (result.verdict === 'unknown') return 'Not decided: the budget ran out';
  return `Not linearizable${result.partition === '' ? '' : `: ${result.partition}`}`;
}

function inOrderOfCalls(history: History<unknown, unknown>, result: LinearizabilityResult): number[] {
  const indexes = result.verdict === 'violation' ? [...result.operations] : [...history.keys()];
  return indexes.sort((a, b) => history[a]!.calledAt - history[b]!.calledAt || a - b);
}

interface Window {
  readonly from: number;
  readonly to: number;
}

function windowOf(all: readonly number[], culprit: number | null, size: number): Window {
  if (culprit === null) return { from: 0, to: Math.min(size, all.length) };
  const centre = all.indexOf(culprit);
  const before = Math.floor((2 * (size - 1)) / 3);
  const from = Math.max(0, Math.min(centre - before, all.length - size));
  return { from, to: Math.min(all.length, from + size) };
}

/** Maps each operation to its position in its partition's linearization, from 1. */
function numbersOf(result: LinearizabilityResult): Map<number, number> {
  if (result.verdict === 'unknown') return new Map();
  const orders = result.verdict === 'ok' ? [...result.orders.values()] : [result.prefix];
  return new Map(orders.flatMap((order) => order.map((index, i): [number, number] => [index, i + 1])));
}

function summaryOf<Input, Output>(
  history: History<Input, Output>,
  result: LinearizabilityResult,
  describe: Describe<Input, Output>,
): string {
  if (result.verdict === 'ok') {
    const partitions =
      result.orders.size === 1 ? '' : ` in ${result.orders.size} partitions, each with an order of its own`;
    return `${history.length} operations${partitions}. The numbers are an order that explains what was returned.`;
  }
  if (result.verdict === 'unknown') {
    const named = result.undecided.slice(0, 5).map((name) => `<code>${escapeXml(JSON.stringify(name))}</code>`);
    return `After ${result.steps} steps the search had neither found an order nor ruled one out in ${named.join(', ')}${result.undecided.length > 5 ? ' and others' : ''}.`;
  }
  const { culprit, prefix, state } = result;
  const { process } = history[culprit]!;
  return (
    `Operation <a href="#culprit">#${culprit}</a>, <code>${escapeXml(truncate(describe(history[culprit]!), STATE_LENGTH))}</code> ` +
    `of process ${escapeXml(String(process))}, cannot be placed: no valid order contains both it and everything that returned ` +
    `before it. The longest order without it has ${prefix.length} operations, numbered here, and leaves the state ` +
    `<code>${escapeXml(truncate(state, STATE_LENGTH))}</code>.`
  );
}

function captionOf({ from, to }: Window, total: number): string {
  const omitted = [from > 0 ? `${from} earlier` : '', to < total ? `${total - to} later` : ''].filter(
    (text) => text !== '',
  );
  const omittedText = omitted.length === 0 ? '' : ` ${omitted.join(' and ')} operations are not drawn.`;
  return `Time runs to the right; only the order of calls and returns is to scale.${omittedText}`;
}

function listing<Input, Output>(
  history: History<Input, Output>,
  prefix: readonly number[],
  describe: Describe<Input, Output>,
): string {
  const first = Math.max(0, prefix.length - MAX_LISTED);
  const items = prefix.slice(first).map((index) => {
    const operation = history[index]!;
    const text = escapeXml(truncate(describe(operation), STATE_LENGTH));
    return `<li><code>${text}</code> <span class="note">#${index}, process ${escapeXml(String(operation.process))}</span></li>`;
  });
  const heading = first === 0 ? 'The longest order' : 'The end of the longest order';
  return `<h2>${heading}</h2><ol start="${first + 1}">${items.join('')}</ol>`;
}

function picture({ timeline, names }: Drawing): string {
  return `<div class="picture"><div class="names" aria-hidden="true">${names}</div><div class="lanes">${timeline}</div></div>`;
}

function legend(withCulprit: boolean): string {
  const item = (name: string, text: string): string => `<span class="key ${name}"></span>${text}`;
  return `<p class="legend">${[
    item('placed', 'placed, with its number'),
    ...(withCulprit ? [item('culprit', 'cannot be placed')] : []),
    item('left', 'not placed'),
    item('open', 'outcome unknown: may happen later or never'),
    item('failed', 'failed: had no effect'),
  ].join('')}</p>`;
}

const STYLE = `
body { font: 15px/1.5 system-ui, sans-serif; color: #1f2328; background: #fff; margin: 24px auto; max-width: 1600px; padding: 0 24px; }
h1 { font-size: 22px; margin: 0 0 8px; } h2 { font-size: 16px; margin: 20px 0 4px; } p { margin: 6px 0; max-width: 110ch; }
code { background: #f6f8fa; border-radius: 4px; padding: 1px 4px; font-size: 13px; overflow-wrap: anywhere; }
.picture { overflow-x: auto; border: 1px solid #d0d7de; border-radius: 6px; margin: 12px 0 4px; }
.picture svg { display: block; } .picture { display: flex; } .picture div { flex: none; }
.names { position: sticky; left: 0; box-shadow: 4px 0 4px -3px #d0d7de; } .lanes { margin-left: -88px; } .names { z-index: 1; }
.note { color: #6e7781; font-size: 13px; } .legend { max-width: none; font-size: 13px; color: #424a53; }
.key { display: inline-block; width: 22px; height: 12px; border: 1.5px solid; border-radius: 3px; margin: 0 6px -1px 16px; }
.key:first-child { margin-left: 0; } .placed { background: #ddf4ff; border-color: #0969da; }
.culprit { background: #ffd8d3; border-color: #cf222e; } .left { background: #f6f8fa; border-color: #8c959f; }
.open { background: #fff; border-color: #8c959f; border-style: dashed; } .failed { border-color: #d0d7de; }
`;

function page(title: string, parts: readonly string[]): string {
  return [
    '<!doctype html>',
    '<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">',
    `<title>${escapeXml(title)}</title><style>${STYLE}</style></head><body>`,
    `<h1>${escapeXml(title)}</h1>`,
    ...parts,
    '</body></html>',
    '',
  ].join('\n');
}
