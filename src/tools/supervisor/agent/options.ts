import { isAbsolute, resolve } from 'node:path';
import { describeValue, InvalidOptionError } from '../../../core/errors.ts';
import {
  checkBoolean,
  checkFunction,
  checkList,
  checkNumber,
  checkOptionKeys,
  checkOptions,
  checkRecord,
  pickOptions,
} from '../../../core/options.ts';
import { resolveOnError, type Report, type ReportOptions, Reporter } from '../../../core/report.ts';
import { checkIntensity, type IntensityOptions } from '../restarts/intensity.ts';
import { createRestartBackoff, type GrowingWaitsOptions } from '../restarts/restart-backoff.ts';
import type { RestartKind, RestartStrategy, SupervisionRules } from '../restarts/supervision.ts';
import { checkRollout, type RolloutOptions } from '../rollout/rollout.ts';
import type { Gate, UpgradeRules } from '../rollout/upgrades.ts';

/** The definition of a program that an {@link Agent} runs: its command, and how to restart and stop it. */
export interface ProgramOptions {
  /** The program and its arguments. A name without `/` is looked for on the PATH. */
  readonly command: readonly string[];
  /**
   * The working directory. A relative path, such as `api`, is inside the folder of the program's version. Without
   * versions, it is relative to the agent's working directory, or to the configuration file.
   *
   * @defaultValue the folder of the program's version, or the agent's working directory if there are no versions
   */
  readonly cwd?: string;
  /** Environment variables, in addition to the agent's. @defaultValue none */
  readonly env?: Readonly<Record<string, string>>;
  /** When the program is restarted after it exits by itself. @defaultValue `'permanent'`: always */
  readonly restart?: RestartKind;
  /**
   * When the program counts as ready. `'started'`: as soon as it has started. `'message'`: when it says so (see
   * `notifySupervisor`). An HTTP URL: as long as that URL answers with a status from 200 to 299.
   *
   * Redirects are not followed.
   *
   * @defaultValue `'started'`
   */
  readonly ready?: string;
  /** How long the program has to exit after SIGTERM before it is killed, in milliseconds. @defaultValue 10,000 */
  readonly stopMs?: number;
  /**
   * Whether the program needs no quorum, like a web server. An upgrade then restarts it even if no majority stays
   * ready, and does not count it towards the majority of other programs.
   *
   * @defaultValue false
   */
  readonly stateless?: boolean;
}

/**
 * Options of {@link openAgent}.
 *
 * - Jobs (`transient`, `temporary`) run again in each version. A job that exits with code 0 counts as ready, but not as
 *   the canary.
 * - If the old version does not become ready either, the rollback ends after `readyMs`. A rollback that would lose the
 *   majority shows as `stuck`. You can then deploy a fixed version.
 * - A program that you add later starts with the version of the last completed upgrade.
 * - A step of an upgrade that is ten minutes late shows as `stuck`. The gate's `good` counts only if all upgraded
 *   programs were ready when the gate was called.
 * - During a change of options, the gate gets the version that the programs run, or an empty string if they have none.
 * - While its output is copied, a program is briefly paused with SIGSTOP, so no line is lost.
 * - Environment variables with names like `db.url` reach a program only if `/usr/bin/env` supports `-S` (GNU
 *   coreutils), or if `/bin/sh` passes them on.
 * - When a gate command exits, the agent stops any processes that it started. If a gate throws, cannot start or takes
 *   more than 30 s, the agent reports `gate-failed`.
 * - When it stops a program, the agent also stops processes that left its process group, recognising them by an
 *   environment variable.
 * - A program that exits while no agent is running counts as failed, because its exit code is unknown.
 *
 * Without `onError` and `log`, problems go to the listeners of `agent.events`, or become warnings if there are none.
 * The configuration file of `quorate supervise` may be UTF-8 or UTF-16, and may have comments.
 */
export interface AgentOptions extends ReportOptions {
  /** Where the agent keeps its state and the output of programs. One agent at a time can use it. */
  readonly directory: string;
  /** The programs, by name. @defaultValue the programs that a fleet last assigned to this agent */
  readonly programs?: Readonly<Record<string, ProgramOptions>>;
  /**
   * Which other programs restart when a program exits.
   *
   * With `'one'`, all programs start and stop at the same time.
   *
   * @defaultValue `'one'`: no other program restarts
   */
  readonly strategy?: RestartStrategy;
  /** The backoff between restarts. */
  readonly waits?: GrowingWaitsOptions;
  /**
   * How long a program must run before its restart delay resets to the first value, in milliseconds.
   *
   * @defaultValue 600,000, as in Kubernetes
   */
  readonly resetMs?: number;
  /**
   * When to stop restarting a program that keeps exiting.
   *
   * @defaultValue never: the agent keeps restarting the program, with growing delays
   */
  readonly giveUp?: IntensityOptions;
  /** The folder that contains one subfolder per version. @defaultValue none: programs have no versions */
  readonly versions?: string;
  /** The version that runs until the first `deploy`. Required if `versions` is set. */
  readonly version?: string;
  /** The pace of upgrades, and of changes to the options of programs. */
  readonly rollout?: RolloutOptions;
  /**
   * Decides whether a new version, or new options of programs, are good.
   *
   * @defaultValue none: a version or a change counts as good when its programs are ready
   */
  readonly gate?: Gate;
  /** How often to call `gate`, in milliseconds. @defaultValue 5000 */
  readonly gateMs?: number;
  /**
   * The size in bytes at which the output file of a run is rotated. Up to twice this much is kept.
   *
   * Rotation copies the file to `output.old`. A separate process writes the file, so a dead agent blocks no program.
   *
   * @defaultValue 10,000,000
   */
  readonly outputBytes?: number;
  /** For how many runs of each program the agent keeps the output. @defaultValue 10 */
  readonly keepRuns?: number;
}

/** The keys of {@link AgentOptions} that a configuration file can have. */
export const AGENT_KEYS = `directory programs strategy waits resetMs giveUp versions version rollout gate gateMs
  outputBytes keepRuns`;
/** The keys of {@link ProgramOptions}. */
export const PROGRAM_KEYS = 'command cwd env restart ready stopMs stateless';

/** Validated {@link ProgramOptions}, with defaults filled in. */
export interface Program
  extends Required<Omit<ProgramOptions, 'cwd' | 'stateless'>>, Pick<ProgramOptions, 'stateless'> {
  readonly name: string;
  readonly cwd: string | null;
}

/** The validated options of an agent. */
export interface AgentSettings extends UpgradeRules {
  readonly programs: readonly Program[];
  readonly rules: SupervisionRules;
  readonly versions: string | null;
  readonly version: string | null;
  readonly outputBytes: number;
  readonly keepRuns: number;
  /** Reports to `onError` or `log`, if either was given. They receive failures even if there is an event listener. */
  readonly report?: Report;
}

/** The log message for an agent's failures. */
export const AGENT_PROBLEM = 'the agent has a problem';

const NAME = /^[a-z\d][\w.-]{0,63}$/i;

/**
 * Validates an agent's options, and fills in the defaults.
 *
 * @param assigned - the programs that a fleet last assigned to the agent
 * @throws InvalidOptionError
 */
export function checkAgent(options: AgentOptions, assigned: Readonly<Record<string, ProgramOptions>>): AgentSettings {
  checkOptionKeys('openAgent', options, `${AGENT_KEYS} onError log`);
  const { strategy = 'one', waits, resetMs = 600_000, giveUp, versions, version } = options;
  const { gate, gateMs = 5000, outputBytes = 10_000_000, keepRuns = 10 } = options;
  if (!['one', 'all', 'rest'].includes(strategy))
    throw new InvalidOptionError('strategy', strategy, "'one', 'all' or 'rest'");
  if (versions !== undefined && version === undefined)
    throw new InvalidOptionError(
      'version',
      version,
      `the name of a folder in ${versions}: the version to run until the first deploy`,
    );
  return {
    programs: checkPrograms(
      options.programs ??
        Object.fromEntries(
          checkProgramEntries(assigned).map(([name, program]) => [name, storedProgramOptions(program)]),
        ),
    ),
    rules: {
      strategy,
      waits: createRestartBackoff(waits),
      resetMs: checkNumber('resetMs', resetMs, { min: 1 }),
      giveUp: checkIntensity(giveUp),
    },
    versions: versions === undefined ? null : resolve(checkText('versions', versions, 'a folder')),
    version: version === undefined ? null : checkVersion(version),
    rollout: checkRollout(options.rollout),
    gate: gate === undefined ? null : checkRedacted(gate, () => checkFunction('gate', gate)),
    gateMs: checkNumber('gateMs', gateMs, { min: 1 }),
    outputBytes: checkNumber('outputBytes', outputBytes, { min: 1 }),
    keepRuns: checkNumber('keepRuns', keepRuns, { min: 1, max: 1000 }),
    ...((resolveOnError(options) ?? options.log) !== undefined && {
      report: new Reporter(options).failures(AGENT_PROBLEM),
    }),
  };
}

/**
 * Returns the options of a program in a stored plan. Stored format: releases up to 1.1.0 stored unknown keys too, and
 * ignored them.
 */
export function storedProgramOptions(program: ProgramOptions): ProgramOptions {
  return pickOptions(program, PROGRAM_KEYS);
}

/** Validates the agent's state directory, and returns its absolute path. @throws InvalidOptionError */
export function checkDirectory(directory: string): string {
  return resolve(checkText('directory', directory, 'the folder where the agent keeps its state'));
}

/** Validates the definition of each program, and fills in the defaults. @throws InvalidOptionError */
export function checkPrograms(programs: Readonly<Record<string, ProgramOptions>>): readonly Program[] {
  return checkProgramEntries(programs).map(([name, program]) => checkProgram(name, `programs.${name}`, program));
}

/**
 * Returns the entries of `programs`, after checking that each is an object with a valid name.
 *
 * @throws InvalidOptionError
 */
export function checkProgramEntries<Options extends object>(
  programs: Readonly<Record<string, Options>>,
): [string, Options][] {
  const allowed = 'an object with a program for each name';
  return checkRedacted(programs, () => checkRecord('programs', programs, allowed)).map(([name, program]) => {
    if (!NAME.test(name))
      throw new InvalidOptionError(
        'programs',
        name,
        'names of letters, digits, dots, dashes and underscores, 64 at most',
      );
    return [name, checkRedacted(program, () => checkOptions(`programs.${name}`, program, 'an object with a command'))];
  });
}

/** Creates the error for a value that may contain a secret. For a string or a number, it shows only the type. */
export function invalidSecret(option: string, value: unknown, allowed: string): InvalidOptionError {
  const type =
    typeof value === 'string' ? 'a text' : typeof value === 'number' || typeof value === 'bigint' ? 'a number' : null;
  const error = new InvalidOptionError(option, type ?? value, allowed);
  if (type === null) return error;
  error.message = error.message.replace(describeValue(type), type);
  error.stack = error.stack?.replace(describeValue(type), type) ?? '';
  return error;
}

/** Runs a check, and redacts the value in its error. @throws InvalidOptionError from {@link invalidSecret} */
export function checkRedacted<Checked>(value: unknown, check: () => Checked): Checked {
  try {
    return check();
  } catch (error) {
    throw error instanceof InvalidOptionError ? invalidSecret(error.option, value, error.allowed) : error;
  }
}

function checkProgram(name: string, option: string, program: ProgramOptions): Program {
  const { command, cwd, env = {}, restart = 'permanent', ready = 'started', stopMs = 10_000 } = program;
  checkOptionKeys(option, program, PROGRAM_KEYS);
  const words = checkRedacted(command, () => checkList(`${option}.command`, command, 'words'));
  if (words.length === 0 || !words.every(isValidProcessString) || words[0] === '')
    throw new InvalidOptionError(
      `${option}.command`,
      command,
      'the program and its arguments, such as ["node", "server.js"]',
    );
  if (!['permanent', 'transient', 'temporary'].includes(restart))
    throw new InvalidOptionError(`${option}.restart`, restart, 'permanent, transient or temporary');
  if (ready !== 'started' && ready !== 'message' && !/^https?:\/\//.test(ready)) {
    const invalid = [`${option}.ready`, ready, 'started, message, or an address that begins with http://'] as const;
    throw /^\w*$/.test(ready) ? new InvalidOptionError(...invalid) : invalidSecret(...invalid);
  }
  const variables = checkRedacted(env, () =>
    checkRecord(`${option}.env`, env, 'an object with a string for each variable'),
  );
  const invalid = variables.find(([key, value]) => !isValidProcessString(key) || !isValidProcessString(value));
  if (invalid !== undefined)
    throw invalidSecret(`${option}.env.${invalid[0].split('=')[0]}`, invalid[1], 'a string without the character NUL');
  return {
    name,
    command: [...words],
    cwd: cwd === undefined ? null : checkText(`${option}.cwd`, cwd, 'a folder'),
    env: { ...env },
    restart,
    ready,
    stopMs: checkNumber(`${option}.stopMs`, stopMs, { min: 0, max: 86_400_000 }),
    stateless: checkBoolean(`${option}.stateless`, program.stateless ?? false),
  };
}

/**
 * Whether a value can be passed to a child process. Node.js would reject other values, and reveal them in its error.
 */
function isValidProcessString(text: unknown): boolean {
  return typeof text === 'string' && !text.includes('\0');
}

function checkText(option: string, value: string, allowed: string): string {
  if (typeof value === 'string' && value !== '' && !value.includes('\0')) return value;
  throw new InvalidOptionError(option, value, allowed);
}

/** Checks that a version is a single folder name, with no path traversal. @throws InvalidOptionError */
export function checkVersion(version: string): string {
  if (typeof version === 'string' && NAME.test(version) && !isAbsolute(version)) return version;
  throw new InvalidOptionError(
    'version',
    version,
    'the name of a folder: letters, digits, dots, dashes and underscores',
  );
}
