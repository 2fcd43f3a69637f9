import { expect, it } from 'vitest';
import { closableNames } from './closing/rows.ts';
import { consumerNames } from './members/consumers.ts';
import { sourceNames } from './members/sources.ts';
import { readExports, type Export } from './required-checks.ts';
import type { Row } from './table.ts';
import { loadTables } from './tables.ts';

const tables = await loadTables();
const isPartial = process.env['HOUSE'] !== undefined;
const exported = readExports().filter(({ subpaths }) => !isPartial || subpaths.every((subpath) => subpath in tables));
const namesOf = (plain: string): string[] => plain.split(/\s+/).filter((name) => name !== '');

function rowOf({ name, subpaths }: Export): Row | undefined {
  const found = subpaths.flatMap((subpath) => tables[subpath] ?? []);
  const isPlain = found.some(({ plain }) => namesOf(plain).includes(name));
  return found.find(({ rows }) => name in rows)?.rows[name] ?? (isPlain ? {} : undefined);
}

function definedChecksOf({ make, fails, protects = [], waits = {} }: Row): string[] {
  return [
    ...(make === undefined ? [] : ['make']),
    ...(fails === undefined ? [] : ['fails']),
    ...protects.map((name) => `protects.${name}`),
    ...Object.keys(waits).map((name) => `waits.${name}`),
  ];
}

it('every export is listed in a conventions table', () => {
  const missing = exported.filter((one) => rowOf(one) === undefined);
  expect(missing.map(({ name, subpaths }) => `${name} of ${subpaths[0]!}`)).toEqual([]);
});

it('every export is covered by each convention check that applies to its type', () => {
  const untried = exported.flatMap((one) => {
    const row = rowOf(one) ?? {};
    const defined = [
      ...definedChecksOf(row),
      ...(closableNames.includes(one.name) ? ['closes'] : []),
      ...(consumerNames.includes(one.name) ? ['takesMembers'] : []),
      ...(sourceNames.includes(one.name) ? ['givesMembers'] : []),
    ];
    const isExcused = (duty: string): boolean => duty.startsWith('protects.') && typeof row.make === 'string';
    return one.duties
      .filter((duty) => !defined.includes(duty) && !isExcused(duty))
      .map((duty) => `${one.name} of ${one.subpaths[0]!}: ${duty}`);
  });
  expect(untried).toEqual([]);
});
