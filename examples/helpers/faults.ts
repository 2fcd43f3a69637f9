import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command, InvalidArgumentError } from 'commander';
import { parseArguments, strict } from './command-line.js';
import { killAtRandom } from './kills.js';
import type { Processes } from './processes.js';

/** Something that goes wrong in an example, until it is switched off. */
export interface Fault<Scene> {
  readonly what: string;
  on(scene: Scene): unknown;
  off(scene: Scene): unknown;
}

/** What the reader can switch on, by name. */
export type Faults<Scene> = Readonly<Record<string, Fault<Scene>>>;

/** What is printed: a line for people, and the same as plain data. */
export type Say = (event: object, text: string) => void;

/** What an example with faults was asked for. */
export interface FaultOptions {
  /** Faults to switch on one after the other; none to let the reader do it. */
  readonly faults: readonly string[];
  /** How long each of them lasts. */
  readonly seconds: number;
  /** How often to kill processes at random instead. */
  readonly kills: number;
  /** Whether to print JSON lines. */
  readonly json: boolean;
}

/** An example whose reader switches faults on and off. */
export interface FaultyExample {
  /** The name of its folder. */
  readonly folder: string;
  readonly description: string;
  readonly faults: Faults<never>;
  /** What the exit codes 0 and 1 say. */
  readonly exitCodes: string;
  /** Whether it offers `--kills`: its scene must then name its processes. */
  readonly canKill?: boolean;
}

/**
 * Reads the arguments behind the name of the program. `--help` prints and ends the process.
 *
 * @throws UsageError
 */
export function parseFaultOptions(example: FaultyExample, args: readonly string[]): FaultOptions {
  const all = Object.keys(example.faults);
  const names = (text: string): readonly string[] => {
    const given = text === 'all' ? all : text.split(',');
    if (given.every((name) => all.includes(name))) return given;
    throw new InvalidArgumentError(`It must be all, or some of ${all.join(', ')}, with commas.`);
  };
  const lines = Object.entries(example.faults).map(([name, { what }]) => `  ${name.padEnd(9)}${what}`);
  const program = new Command(`node --import tsx examples/${example.folder}/main.ts`)
    .description(`${example.description} Type the name of a fault to switch it on or off, and see what fails.`)
    .option('--faults <names>', 'switch these on one after the other, then end: names with commas, or all', names, [])
    .option('--seconds <n>', 'how long each of them lasts, 1 to 600', upTo(600), 4)
    .option('--json', 'one JSON object a line', false)
    .addHelpText('after', `\nFaults:\n${lines.join('\n')}\n`)
    .addHelpText('after', `Exit codes: ${example.exitCodes}, 2 the call is wrong.`);
  if (example.canKill === true) program.option('--kills <n>', 'instead kill processes at random so often', upTo(1e6));
  return { kills: 0, ...parseArguments(strict(program), args).opts<Omit<FaultOptions, 'kills'>>() };
}

/** Parses an option that is a number from 1. */
export function upTo(max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (value >= 1 && value <= max) return value;
    throw new InvalidArgumentError(`It must be a number from 1 to ${max}.`);
  };
}

/** Prints lines for people, or JSON. */
export function sayTo({ json }: Pick<FaultOptions, 'json'>): Say {
  return (event, text) => {
    if (json) process.stdout.write(`${JSON.stringify(event)}\n`);
    else if (text !== '') process.stdout.write(`${text}\n`);
  };
}

/** A scene in which things happen while faults are on. */
export interface FaultyScene<Scene> {
  readonly scene: Scene;
  readonly faults: Faults<Scene>;
  readonly say: Say;
  /** The names of the columns that `count` prints. */
  readonly header: string;
  /** Says what happened in the last second. */
  readonly count: () => void;
  /** Lines about what was most remarkable since the last call. */
  readonly takeStory: () => readonly string[];
  /** Whether enough has happened since then for a story. On a busy machine that takes longer. */
  readonly hasStory?: () => boolean;
  /** What `--kills` kills. */
  readonly processes?: Processes;
}

/** Switches faults on and off, as the options say or as the reader types their names, and counts each second what happens. */
export async function playFaults<Scene>(options: FaultOptions, play: FaultyScene<Scene>): Promise<void> {
  const { faults, say, header, count, processes } = play;
  const isAlone = options.faults.length > 0 || options.kills > 0;
  const names = Object.keys(faults).join(', ');
  const help = `Type ${names} to switch a fault on or off, quit to end.\n\n`;
  say({ event: 'begin', faults: Object.keys(faults) }, (isAlone ? '\n' : help) + header);
  const timer = setInterval(count, 1000);
  const toggle = toggleOf(play);
  if (processes !== undefined && options.kills > 0) await killAtRandom(processes, options.kills, say);
  else if (options.faults.length > 0) await tour(options, toggle, play.hasStory);
  else await readNames(faults, toggle, (line) => say({ event: 'unknown', line }, `The faults are ${names}.`));
  clearInterval(timer);
}

/** Switches a fault on, or off if it is on, and then tells a story of what happened meanwhile. */
function toggleOf<Scene>({ scene, faults, say, header, takeStory }: FaultyScene<Scene>) {
  const on = new Set<string>();
  return async (name: string): Promise<void> => {
    const fault = faults[name]!;
    if (on.delete(name)) {
      await fault.off(scene);
      const story = takeStory();
      say({ event: 'off', fault: name, story }, [`${name} is off.`, ...story, header].join('\n'));
    } else {
      takeStory();
      on.add(name);
      await fault.on(scene);
      say({ event: 'on', fault: name }, `${name} is on: ${fault.what}`);
    }
  };
}

/** How long a fault lasts at most while there is no story, in tenths of a second. */
const MOST_TENTHS = 300;

async function tour(
  { faults, seconds }: FaultOptions,
  toggle: (name: string) => Promise<void>,
  hasStory = (): boolean => true,
): Promise<void> {
  await sleep(1000);
  for (const name of faults) {
    await toggle(name);
    await sleep(seconds * 1000);
    for (let tenths = 0; tenths < MOST_TENTHS && !hasStory(); tenths++) await sleep(100);
    await toggle(name);
    await sleep(1000);
  }
}

/** Until the input ends, or the reader types quit. */
async function readNames(
  faults: object,
  toggle: (name: string) => Promise<void>,
  onUnknown: (line: string) => void,
): Promise<void> {
  for await (const text of createInterface({ input: process.stdin })) {
    const line = text.trim();
    if (line === 'quit') return;
    if (Object.hasOwn(faults, line)) await toggle(line);
    else onUnknown(line);
  }
}
