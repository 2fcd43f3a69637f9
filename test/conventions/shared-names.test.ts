import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const source = readdirSync('src', { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => readFileSync(`src/${file}`, 'utf8'))
  .join('\n');
const classes = Array.from(
  source.matchAll(/^(?:export )?(?:abstract )?class (\w+)(?:<[^{]*?>)?\s+extends (\w+)(?:.*\{\}$|[^]*?^\})/gm),
  ([text, name, parent]) => ({ text, name: name!, parent: parent! }),
);

/** No entry exports these, and only the copy that throws one checks its class. */
const PRIVATE_ERRORS = ['ConnectionLostError', 'DamageError', 'EtcdError', 'NotServedError', 'RowLockedError'];

const duplicatesOf = (names: readonly string[]) => names.filter((name, index) => names.indexOf(name) !== index);
const subclassesOf = (base: string): typeof classes =>
  classes.filter(({ parent }) => parent === base).flatMap((child) => [child, ...subclassesOf(child.name)]);

it('each key of a value that is shared between copies of the package is declared only once', () => {
  const calls = source.matchAll(/(?<!function )\bshared(?:Symbol|WeakMap)?(?:<[^']*?>)?\(\s*'([^']+)'/g);
  const names = Array.from(calls, ([, name]) => name!);
  expect(names.length).toBeGreaterThan(20);
  expect(duplicatesOf(names)).toEqual([]);
});

it('each error class has the `ofQuorate` marker, and a unique name that survives minification', () => {
  const errors = subclassesOf('QuorateError').filter(
    ({ name, text }) => !PRIVATE_ERRORS.includes(name) || text.includes('ofQuorate'),
  );
  const unmarked = errors.filter(
    ({ text, name }) => !text.includes('ofQuorate?()') || !text.includes(`return '${name}'`),
  );
  expect(errors.length).toBeGreaterThan(30);
  expect(unmarked.map(({ name }) => name)).toEqual([]);
  expect(duplicatesOf(errors.map(({ name }) => name))).toEqual([]);
});
