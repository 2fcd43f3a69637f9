import { QuorateError } from '../core/errors.js';

/** One thing that is wrong with settings. It never has a value: that may be a secret. */
export interface ConfigProblem {
  /** The name of the setting, such as `database.port`; empty for a whole source. */
  readonly setting: string;
  readonly message: string;
  /** Where it stands, such as `config.yaml:3`; empty where that is not known. */
  readonly place: string;
}

/** Settings were refused, and none of them holds. Code `invalid-config`. The message names all problems, without values. */
export class ConfigError extends QuorateError {
  static override get name(): string {
    return 'ConfigError';
  }

  readonly problems: readonly ConfigProblem[];

  constructor(problems: readonly ConfigProblem[]) {
    super('invalid-config', `the settings are refused: ${problems.map(sentence).join('; ')}`);
    this.problems = problems;
  }
}

/** A problem in words. */
export function sentence({ setting, message, place }: ConfigProblem): string {
  const where = place === '' ? setting : setting === '' ? place : `${setting} (${place})`;
  return where === '' ? message : `${where}: ${message}`;
}
