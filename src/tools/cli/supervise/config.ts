import { dirname, resolve } from 'node:path';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { isPlain } from '../../../core/is-plain.ts';
import { readTextFile } from '../../../core/node/text-file.ts';
import { reasonOf } from '../../../core/reason.ts';
import { suggestName } from '../../../core/spelling.ts';
import { parseJson } from '../../../services/config/node/json.ts';
import { LineError } from '../../../services/config/node/lines.ts';
import {
  AGENT_KEYS,
  invalidSecret,
  PROGRAM_KEYS,
  checkProgramEntries,
  type AgentOptions,
  type ProgramOptions,
} from '../../supervisor/agent/options.ts';
import { GIVE_UP_KEYS } from '../../supervisor/restarts/intensity.ts';
import { WAITS_KEYS } from '../../supervisor/restarts/restart-backoff.ts';
import { ROLLOUT_KEYS } from '../../supervisor/rollout/rollout.ts';
import { checkFleet, type FleetChoice } from './fleet.ts';
import { commandGate } from './gate.ts';

/**
 * The configuration file of `quorate supervise`: the options of `openAgent`, a `gate` command that checks each new
 * version, and the `fleet` of machines that the agent joins. Paths are relative to the file.
 */
interface ConfigFile extends Omit<AgentOptions, 'gate'> {
  readonly gate?: readonly string[];
  readonly fleet?: FleetChoice;
}

/** The parsed configuration of `quorate supervise`. */
export interface Configuration {
  readonly options: AgentOptions;
  /** The fleet that gives the agent its programs; `null` if the configuration lists them. */
  readonly fleet: FleetChoice | null;
}

/** The allowed top-level keys of a configuration. */
const TOP_KEYS = `${AGENT_KEYS} fleet`;
/** The allowed keys of each nested section. */
const SECTION_KEYS = {
  rollout: ROLLOUT_KEYS,
  waits: WAITS_KEYS,
  giveUp: GIVE_UP_KEYS,
  fleet: 'name host store members cluster secretFile',
};

/** The section that each key belongs in, for errors about misplaced options. */
const SECTIONS = [
  [TOP_KEYS, 'beside programs'],
  [PROGRAM_KEYS, 'in a program'],
  [ROLLOUT_KEYS, 'in rollout'],
  [WAITS_KEYS, 'in waits'],
  [GIVE_UP_KEYS, 'in giveUp'],
] as const;

/**
 * Reads a configuration.
 *
 * @throws InvalidOptionError; QuorateError with code `unknown-option` for any unknown key
 */
export async function readConfig(path: string): Promise<Configuration> {
  const folder = dirname(resolve(path));
  const file = await readJsonFile('CONFIG', path);
  if (!isObject(file))
    throw new InvalidOptionError('CONFIG', path, 'a file with an object that has directory and programs');
  const config = checkKeys(file);
  const { gate, fleet = null, programs, versions, directory, ...others } = config;
  if ((programs === undefined) === (fleet === null))
    throw invalidSecret('programs', programs, 'set, unless fleet is set');
  const options = {
    ...others,
    directory: typeof directory === 'string' ? resolve(folder, directory) : directory,
    ...(programs !== undefined && { programs: versions === undefined ? resolvePrograms(programs, folder) : programs }),
    ...(versions !== undefined && { versions: typeof versions === 'string' ? resolve(folder, versions) : versions }),
    ...(gate !== undefined && { gate: commandGate(gate, folder) }),
  };
  return { options, fleet: fleet === null ? null : checkFleet(fleet) };
}

/** Resolves the `cwd` of programs without versions against the folder of the configuration file. */
function resolvePrograms(
  programs: Readonly<Record<string, ProgramOptions>>,
  folder: string,
): Readonly<Record<string, ProgramOptions>> {
  const resolved = checkProgramEntries(programs).map(([name, program]): [string, ProgramOptions] => {
    if (!isObject(program)) return [name, program];
    const cwd = program.cwd ?? '';
    return [name, typeof cwd === 'string' ? { ...program, cwd: resolve(folder, cwd) } : program];
  });
  return Object.fromEntries(resolved);
}

/** Reads a hand-written JSON file. @throws InvalidOptionError, with the line number of a syntax error */
export async function readJsonFile(option: string, path: string): Promise<unknown> {
  try {
    return parseJson(await readTextFile(path)).values;
  } catch (error) {
    const reason = `${error instanceof LineError ? `line ${error.line}: ` : ''}${reasonOf(error)}`;
    throw new InvalidOptionError(option, path, `a file with JSON (${reason})`);
  }
}

/** Throws one error that lists all unknown keys. */
function checkKeys(file: object): ConfigFile {
  const unknownIn = (path: string, part: unknown, keys: string): string[] => {
    const names = keys.split(/\s+/);
    const unknown = isObject(part) ? Object.keys(part).filter((name) => !names.includes(name)) : [];
    return unknown.map((name) => describeUnknownKey(path, name, names));
  };
  const config = file as Record<string, unknown>;
  const programs = isObject(config.programs) ? Object.entries(config.programs) : [];
  const problems = [
    ...unknownIn('', file, TOP_KEYS),
    ...programs.flatMap(([name, program]) => unknownIn(`programs.${name}.`, program, PROGRAM_KEYS)),
    ...Object.entries(SECTION_KEYS).flatMap(([name, keys]) => unknownIn(`${name}.`, config[name], keys)),
  ];
  if (problems.length === 0) return file as ConfigFile;
  throw new QuorateError('unknown-option', `the configuration has unknown keys: ${problems.join(', ')}`);
}

function describeUnknownKey(path: string, name: string, names: readonly string[]): string {
  const suggestion = suggestName(name, names);
  const section = SECTIONS.find(([keys]) => keys.split(/\s+/).includes(name))?.[1];
  const otherwise = suggestion === undefined ? 'remove it' : `did you mean ${suggestion}?`;
  return `${path}${name} (${section === undefined ? otherwise : `it belongs ${section}`})`;
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && isPlain(value);
}
