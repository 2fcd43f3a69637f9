import { reasonOf } from '../core/index.js';
import { unlessAborted } from '../waiting/index.js';
import { ConfigError, type ConfigProblem } from './config-error.js';
import type { NamedLayer } from './layers.js';
import type { ConfigSource } from './source.js';
import { isSame } from './tree.js';

/** All that the sources said at one time. */
export interface Reading {
  readonly layers: readonly NamedLayer[];
  /** What kept sources from being read. */
  readonly problems: readonly ConfigProblem[];
}

/** Reads all sources at the same time. When the signal aborts, those that have not answered count as failed. */
export async function readSources(sources: readonly ConfigSource[], signal: AbortSignal): Promise<Reading> {
  const layers: NamedLayer[] = [];
  const problems: (readonly ConfigProblem[])[] = [];
  const read = async (source: ConfigSource, at: number): Promise<void> => {
    const { name } = source;
    try {
      layers[at] = { ...(await unlessAborted(Promise.resolve(source.read({ signal })), signal)), name };
    } catch (error) {
      const problem = { setting: '', message: reasonOf(error), place: name };
      problems[at] = error instanceof ConfigError ? error.problems : [problem];
    }
  };
  await Promise.all(sources.map(read));
  return { layers: layers.flat(), problems: problems.flat() };
}

/** Whether sources said the same twice: then there is nothing to decide, and no file was read while it was half written. */
export function isSameReading(one: Reading, other: Reading | null): boolean {
  const essence = ({ layers, problems }: Reading): unknown => [
    problems,
    layers.map(({ values, variables = {} }) => [values, variables]),
  ];
  return other !== null && isSame(essence(one), essence(other));
}
