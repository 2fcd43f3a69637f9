import { expect, it } from 'vitest';
import { applySteps } from './apply-steps.ts';

const CHANGELOG = `# Changelog

## [3.0.0] - Unreleased

### Upgrade steps

| Step           | Who is affected |
| -------------- | --------------- |
| **Rename \`a\`** | everyone        |

### Added

| **A feature** | everyone |

## [2.0.0] - 2027-02-01

### Upgrade steps

| **An earlier step** | everyone |
`;
const PROGRAMS = new Map([
  ['README#1', 'a(a)'],
  ['README#2', 'a()'],
]);
const apply = (title: string, program: string, replace = 'a') =>
  applySteps(PROGRAMS, { [title]: [{ programs: [program], replace, by: 'b' }] }, CHANGELOG);

it('a step edits every match, in the programs that it names only', () => {
  expect([...apply('Rename `a`', 'README#1').values()]).toEqual(['b(b)', 'a()']);
});

it.each(['Step', 'A feature', 'An earlier step'])('refuses "%s", which is no step of the newest section', (title) => {
  expect(() => apply(title, 'README#1')).toThrow(`no upgrade step "${title}"`);
});

it('refuses an edit of a program that does not exist', () => {
  expect(() => apply('Rename `a`', 'README#3')).toThrow('README#3, which the last release lacks');
});

it('refuses an edit that changes nothing', () => {
  expect(() => apply('Rename `a`', 'README#1', 'c')).toThrow('finds no c in README#1');
});
