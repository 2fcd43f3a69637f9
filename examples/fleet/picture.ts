import type { Condition, Ship } from './fleet.js';

/** Colours from the 256-colour terminal palette. */
const OPINIONS: Readonly<Record<string, number>> = { '.': 236, a: 34, s: 220, f: 196, l: 27 };
const CONDITIONS: Readonly<Record<Exclude<Condition, 'running'>, number>> = { starting: 236, paused: 243, dead: 16 };

const RESET = '\u001b[0m';

/** Draws a grid with a row per observer and a column per observed member. Each text line holds two rows. */
export function picture(ships: readonly Ship[]): string[] {
  const lines: string[] = [];
  for (let row = 0; row < ships.length; row += 2) {
    const [upper, lower] = [ships[row]!, ships[row + 1]];
    const cells = ships.map((_, column) => cell(colorOf(upper, column), lower && colorOf(lower, column)));
    lines.push(`  ${cells.join('')}${RESET}  ${upper.name}${lower ? ` ${lower.name}` : ''}`);
  }
  const legend = { alive: 34, suspect: 220, failed: 196, 'stands still': 243, dead: 16, unknown: 236 };
  const key = Object.entries(legend).map(([name, color]) => `\u001b[48;5;${color}m  ${RESET} ${name}`);
  return [...lines, '', `  ${key.join('  ')}`];
}

/** Summarizes the grid in one line. */
export function brief(ships: readonly Ship[]): string {
  const judges = ships.filter(({ condition }) => condition === 'running');
  const count = (letter: string): number =>
    judges.reduce((sum, { opinions }) => sum + opinions.split(letter).length - 1, 0) / Math.max(1, judges.length);
  const mean = (letter: string): string => count(letter).toFixed(1);
  return `${judges.length} of ${ships.length} run, and see ${mean('a')} alive, ${mean('s')} suspect, ${mean('f')} failed on average`;
}

function colorOf({ condition, opinions }: Ship, column: number): number {
  return condition === 'running' ? OPINIONS[opinions[column]!]! : CONDITIONS[condition];
}

function cell(upper: number, lower: number | undefined): string {
  return `\u001b[38;5;${upper}m${lower === undefined ? '\u001b[49m' : `\u001b[48;5;${lower}m`}▀`;
}
