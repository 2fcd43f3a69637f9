import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command, InvalidArgumentError } from 'commander';
import { parseArguments, strict } from './command-line.ts';
import { killAtRandom } from './kills.ts';
import type { Processes } from './processes.ts';

/** A fault that can be switched on and off. */
export interface Fault<Target> {
  readonly what: string;
  on(scene: Target): unknown;
  off(scene: Target): unknown;
}

/** The available faults, by name. */
export type Faults<Target> = Readonly<Record<string, Fault<Target>>>;

/** Prints an event, either as JSON or as human-readable text. */
export type Print = (event: object, text: string) => void;

/** The command-line options of an example with fault injection. */
export interface FaultOptions {
  /** Faults to inject in sequence. If empty, the user toggles faults interactively. */
  readonly faults: readonly string[];
  /** The duration of each fault. */
  readonly seconds: number;
  /** The number of random process kills to perform instead of the faults. */
  readonly kills: number;
  /** Whether to print JSON lines. */
  readonly json: boolean;
}

/** Describes an example with fault injection, for its command line. */
export interface FaultExampleInfo {
  /** The example's folder name. */
  readonly folder: string;
  readonly description: string;
  readonly faults: Faults<never>;
  /** The meaning of exit codes 0 and 1. */
  readonly exitCodes: string;
  /** Whether to offer `--kills`. If so, the scenario must provide `processes`. */
  readonly canKill?: boolean;
}

/**
 * Parses the command-line arguments. `--help` prints the usage and exits.
 *
 * @throws UsageError
 */
export function parseFaultOptions(example: FaultExampleInfo, args: readonly string[]): FaultOptions {
  const all = Object.keys(example.faults);
  const names = (text: string): readonly string[] => {
    const selected = text === 'all' ? all : text.split(',');
    if (selected.every((name) => all.includes(name))) return selected;
    throw new InvalidArgumentError(`It must be all, or some of ${all.join(', ')}, with commas.`);
  };
  const lines = Object.entries(example.faults).map(([name, { what }]) => `  ${name.padEnd(9)}${what}`);
  const program = new Command(`node examples/${example.folder}/main.ts`)
    .description(`${example.description} Type the name of a fault to switch it on or off, and see what fails.`)
    .option('--faults <names>', 'switch these on one after the other, then end: names with commas, or all', names, [])
    .option('--seconds <n>', 'how long each of them lasts, 1 to 600', upTo(600), 4)
    .option('--json', 'one JSON object a line', false)
    .addHelpText('after', `\nFaults:\n${lines.join('\n')}\n`)
    .addHelpText('after', `Exit codes: ${example.exitCodes}, 2 the call is wrong.`);
  if (example.canKill === true) program.option('--kills <n>', 'instead kill processes at random so often', upTo(1e6));
  return { kills: 0, ...parseArguments(strict(program), args).opts<Omit<FaultOptions, 'kills'>>() };
}

/** Returns a parser for a numeric option from 1 to `max`. */
export function upTo(max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (value >= 1 && value <= max) return value;
    throw new InvalidArgumentError(`It must be a number from 1 to ${max}.`);
  };
}

/** Returns a function that prints either text or JSON lines. */
export function createPrinter({ json }: Pick<FaultOptions, 'json'>): Print {
  return (event, text) => {
    if (json) process.stdout.write(`${JSON.stringify(event)}\n`);
    else if (text !== '') process.stdout.write(`${text}\n`);
  };
}

/** A running system (`scene`), its faults, and the callbacks that report their effects. */
export interface FaultScenario<Target> {
  readonly scene: Target;
  readonly faults: Faults<Target>;
  readonly say: Print;
  /** The names of the columns that `count` prints. */
  readonly header: string;
  /** Prints the counts for the last second. */
  readonly count: () => void;
  /** Returns a log of the most notable operation since the previous call. */
  readonly takeStory: () => readonly string[];
  /** Whether `takeStory` has something to report yet. This takes longer on a busy machine. */
  readonly hasStory?: () => boolean;
  /** The processes that `--kills` targets. */
  readonly processes?: Processes;
}

/** Toggles faults as directed by the options or by typed commands, and prints counts every second. */
export async function runFaults<Target>(options: FaultOptions, scenario: FaultScenario<Target>): Promise<void> {
  const { faults, say: print, header, count, processes } = scenario;
  const isScripted = options.faults.length > 0 || options.kills > 0;
  const names = Object.keys(faults).join(', ');
  const help = `Type ${names} to switch a fault on or off, quit to end.\n\n`;
  print({ event: 'begin', faults: Object.keys(faults) }, (isScripted ? '\n' : help) + header);
  const timer = setInterval(count, 1000);
  const toggle = createToggle(scenario);
  if (processes !== undefined && options.kills > 0) await killAtRandom(processes, options.kills, print);
  else if (options.faults.length > 0) await injectInSequence(options, toggle, scenario.hasStory);
  else await readNames(faults, toggle, (line) => print({ event: 'unknown', line }, `The faults are ${names}.`));
  clearInterval(timer);
}

/**
 * Returns a function that toggles a fault. Switching a fault off prints the most notable operation during the fault.
 */
function createToggle<Target>({ scene, faults, say: print, header, takeStory }: FaultScenario<Target>) {
  const active = new Set<string>();
  return async (name: string): Promise<void> => {
    const fault = faults[name]!;
    if (active.delete(name)) {
      await fault.off(scene);
      const story = takeStory();
      print({ event: 'off', fault: name, story }, [`${name} is off.`, ...story, header].join('\n'));
    } else {
      takeStory();
      active.add(name);
      await fault.on(scene);
      print({ event: 'on', fault: name }, `${name} is on: ${fault.what}`);
    }
  };
}

/** The maximum number of 100 ms polls by which a fault is extended until `hasStory` returns true. */
const MAX_EXTRA_POLLS = 300;

async function injectInSequence(
  { faults, seconds }: FaultOptions,
  toggle: (name: string) => Promise<void>,
  hasStory = (): boolean => true,
): Promise<void> {
  await sleep(1000);
  for (const name of faults) {
    await toggle(name);
    await sleep(seconds * 1000);
    for (let polls = 0; polls < MAX_EXTRA_POLLS && !hasStory(); polls++) await sleep(100);
    await toggle(name);
    await sleep(1000);
  }
}

/** Toggles the faults that the user types, until `quit` or the end of input. */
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
