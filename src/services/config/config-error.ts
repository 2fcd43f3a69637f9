import { QuorateError } from '../../core/errors.ts';
import { MAX_DEPTH, TOO_DEEP, type Path } from './tree.ts';

/** One problem with the settings. It never includes the value, which may be a secret. */
export interface ConfigProblem {
  /** The name of the setting, such as `database.port`; empty for a whole source. */
  readonly setting: string;
  readonly message: string;
  /** Where the setting is defined, such as `config.yaml:3`; empty if unknown. */
  readonly place: string;
}

/**
 * The settings were rejected, and none of them was applied. Code `invalid-config`. The message lists all problems,
 * without values.
 */
export class ConfigError extends QuorateError {
  static override get name(): string {
    return 'ConfigError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  readonly problems: readonly ConfigProblem[];

  constructor(problems: readonly ConfigProblem[]) {
    super('invalid-config', `the settings are refused: ${problems.map(formatProblem).join('; ')}`);
    this.problems = problems;
  }
}

/** Formats a problem as `setting (location): message`. */
export function formatProblem({ setting, message, place }: ConfigProblem): string {
  const where = place === '' ? setting : setting === '' ? place : `${setting} (${place})`;
  return where === '' ? message : `${where}: ${message}`;
}

/** Splits the name of a variable or flag into a path, before anything is built from it. @throws ConfigError */
export function splitName(name: string, separator: string, place: string): Path {
  const path = name.split(separator, MAX_DEPTH + 1);
  if (path.length <= MAX_DEPTH) return path;
  throw new ConfigError([{ setting: path.slice(0, 3).join('.'), message: TOO_DEEP, place }]);
}
