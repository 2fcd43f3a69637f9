import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { errorsPage, PAGE } from '../../scripts/guides/errors-page.ts';
import { ERRORS } from '../../src/core/error-table.ts';

it('the errors page of the guide is up to date and lists every code', async () => {
  const page = readFileSync(PAGE, 'utf8');
  expect(page === (await errorsPage()), 'run npm run docs:errors').toBe(true);
  expect(Object.keys(ERRORS).filter((code) => !page.includes(`| \`${code}\` `))).toEqual([]);
});
