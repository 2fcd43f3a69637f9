import {
  grid,
  hierarchical,
  majority,
  readWriteCounts,
  readWriteGrid,
  tree,
  wall,
  weighted,
  type QuorumSystem,
  type ReadWriteSystem,
} from '../../src/entries/quorum.ts';
import { failureProbability, load, minimalQuorums, resilience } from '../../src/entries/quorum/analysis.ts';
import { formatAs } from './format.ts';

const BEGIN = '<!-- computed by npm run docs:quorum -->';
const END = '<!-- end of what is computed -->';

const five = [...'abcde'];
const nine = [...'abcdefghi'];
const square = [nine.slice(0, 3), nine.slice(3, 6), nine.slice(6)];

const systems: readonly (readonly [name: string, members: number, system: QuorumSystem | ReadWriteSystem])[] = [
  ['majority', 5, majority(five)],
  ['tree', 5, tree(five)],
  ['read one, write all', 5, readWriteCounts(five, { read: 1, write: 5 })],
  ['majority', 9, majority(nine)],
  ['weighted 3 2 2 1 1 1 1 1 1', 9, weighted({ a: 3, b: 2, c: 2, d: 1, e: 1, f: 1, g: 1, h: 1, i: 1 })],
  ['grid of 3 by 3', 9, grid(square)],
  ['tree', 9, tree(nine)],
  ['wall of rows of 1, 2, 3, 3', 9, wall([['a'], ['b', 'c'], ['d', 'e', 'f'], ['g', 'h', 'i']])],
  ['hierarchical, 3 groups of 3', 9, hierarchical(square)],
  ['read one, write all', 9, readWriteCounts(nine, { read: 1, write: 9 })],
  ['read a row, write one of each', 9, readWriteGrid(square)],
];

/** Returns the guide with a freshly computed table between its two marker comments. */
export async function withTable(guide: string): Promise<string> {
  const [before, rest] = guide.split(BEGIN);
  const [, after] = (rest ?? '').split(END);
  if (after === undefined) throw new Error(`The guide must have ${BEGIN} and ${END}`);
  const text = `${before}${BEGIN}\n\n${await table()}\n\n${END}${after}`;
  return formatAs('md', text);
}

async function table(): Promise<string> {
  const head = ['system', 'members', 'asked', 'load', 'resilience', 'unavailable at 1 %', 'at 10 %'];
  const rows = await Promise.all(
    systems.map(async ([name, members, system]) => {
      const each = (of: (one: QuorumSystem) => string): string =>
        'read' in system ? `${of(system.read)} / ${of(system.write)}` : of(system);
      return [
        name,
        `${members}`,
        each(formatSizes),
        (await load({ system, readFraction: 0.5 })).toFixed(3),
        each((one) => `${resilience(one)}`),
        each((one) => formatProbability(failureProbability(one, 0.01))),
        each((one) => formatProbability(failureProbability(one, 0.1))),
      ];
    }),
  );
  const lines = [head, head.map((_, i) => (i === 0 ? '---' : '--:')), ...rows];
  return lines.map((line) => `| ${line.join(' | ')} |`).join('\n');
}

/** How many members the smallest and the largest minimal quorum have. */
function formatSizes(system: QuorumSystem): string {
  const sizes = minimalQuorums(system).map(({ length }) => length);
  return [...new Set([Math.min(...sizes), Math.max(...sizes)])].join('–');
}

function formatProbability(p: number): string {
  return p < 0.001 ? p.toExponential(1) : p.toPrecision(2);
}
