import { InvalidArgumentError } from 'commander';

/** One of `count` parts of a check. `index` counts from 1, as in Vitest. */
export interface Shard {
  readonly index: number;
  readonly count: number;
}

/** Parses the option `--shard INDEX/COUNT`. */
export function parseShard(text: string): Shard {
  const [index = 0, count = 0] = /^\d+\/\d+$/.test(text) ? text.split('/').map(Number) : [];
  if (index < 1 || index > count) throw new InvalidArgumentError('Give a part and the number of parts, such as 2/8.');
  return { index, count };
}
