import { checkList } from '../../../core/options.ts';
import { splitName } from '../config-error.ts';
import type { ConfigLayer, ConfigSource, ConfigValues } from '../source.ts';
import { merge, valueAt } from '../tree.ts';

/** A flag: `--port`, `--port=8080`, `--database.host`. */
const FLAG = /^--(?!-)([^=]+)(?:=([^]*))?$/;

/**
 * Reads settings from the command line: `--port 8080`, `--port=8080`, `--database.host=db`, `--verbose`, `--no-color`.
 * A repeated flag becomes a list. The argument after a flag is its value, unless it begins with `-`, so write
 * `--verbose=true` before other arguments. `--` ends the flags.
 *
 * For help text and short names, use a package such as `commander` and pass its result to `defaults`.
 *
 * @param args - by default, the arguments of the process
 */
export function flags(args: readonly string[] = process.argv.slice(2)): ConfigSource {
  const checkedArgs = checkList('args', args, 'arguments');
  const read = (): ConfigLayer => {
    const values = parseFlags(checkedArgs);
    return { values, placeOf: (path) => (valueAt(values, path) === undefined ? undefined : `--${path.join('.')}`) };
  };
  return { name: 'flags', read };
}

function parseFlags(args: readonly string[]): ConfigValues {
  const valuesByName = new Map<string, (string | boolean)[]>();
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  for (let i = 0; i < end; i++) {
    const [, name, text] = FLAG.exec(args[i]!) ?? [];
    if (name === undefined) continue;
    const next = i + 1 < end ? args[i + 1]! : '--';
    // An argument that begins with `-` is the next flag, unless it is a negative number.
    const hasNoValue = text === undefined && /^-(?![\d.])/.test(next);
    const isNegated = hasNoValue && name.startsWith('no-');
    const value = text ?? (hasNoValue ? !isNegated : next);
    if (text === undefined && !hasNoValue) i++;
    const key = isNegated ? name.slice('no-'.length) : name;
    valuesByName.getOrInsert(key, []).push(value);
  }
  const groups = Array.from(valuesByName, ([name, values]) => {
    const value: unknown = values.length === 1 ? values[0] : values;
    return splitName(name, '.', 'flags').reduceRight<unknown>(
      (inner, part) => Object.fromEntries([[part, inner]]),
      value,
    );
  });
  return merge([{}, ...groups]) as ConfigValues;
}
