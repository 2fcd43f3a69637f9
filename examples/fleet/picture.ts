import type { Condition, FleetMember } from './fleet.ts';

/** Colours from the 256-colour terminal palette. */
const OPINION_COLORS: Readonly<Record<string, number>> = { '.': 236, a: 34, s: 220, f: 196, l: 27 };
const CONDITION_COLORS: Readonly<Record<Exclude<Condition, 'running'>, number>> = {
  starting: 236,
  paused: 243,
  dead: 16,
};

const RESET = '\u001b[0m';

/** Draws a grid with a row per observer and a column per observed member. Each text line holds two rows. */
export function renderGrid(members: readonly FleetMember[]): string[] {
  const lines: string[] = [];
  for (let row = 0; row < members.length; row += 2) {
    const [upper, lower] = [members[row]!, members[row + 1]];
    const cells = members.map((_, column) => cell(colorOf(upper, column), lower && colorOf(lower, column)));
    lines.push(`  ${cells.join('')}${RESET}  ${upper.name}${lower ? ` ${lower.name}` : ''}`);
  }
  const legend = { alive: 34, suspect: 220, failed: 196, 'stands still': 243, dead: 16, unknown: 236 };
  const key = Object.entries(legend).map(([name, color]) => `\u001b[48;5;${color}m  ${RESET} ${name}`);
  return [...lines, '', `  ${key.join('  ')}`];
}

/** Summarizes the grid in one line. */
export function renderSummary(members: readonly FleetMember[]): string {
  const observers = members.filter(({ condition }) => condition === 'running');
  const count = (letter: string): number =>
    observers.reduce((sum, { opinions }) => sum + opinions.split(letter).length - 1, 0) / Math.max(1, observers.length);
  const mean = (letter: string): string => count(letter).toFixed(1);
  return `${observers.length} of ${members.length} run, and see ${mean('a')} alive, ${mean('s')} suspect, ${mean('f')} failed on average`;
}

function colorOf({ condition, opinions }: FleetMember, column: number): number {
  return condition === 'running' ? OPINION_COLORS[opinions[column]!]! : CONDITION_COLORS[condition];
}

function cell(upper: number, lower: number | undefined): string {
  return `\u001b[38;5;${upper}m${lower === undefined ? '\u001b[49m' : `\u001b[48;5;${lower}m`}▀`;
}
