import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { bundledForTests } from '../process/bundle.ts';

const program = bundledForTests(['examples/ticket-sale/main.ts']);

it('the ticket-sale example sells each ticket once and then exits', () => {
  const output = execFileSync(process.execPath, [program('main')], { encoding: 'utf8' });
  expect(output.split('\n')).toEqual([
    'Ann buys at a:              Ann will come, 2 left',
    'Ben buys at b:              connection lost',
    'Ben asks again, at c:       Ann, Ben will come, 1 left',
    'a is down, Cleo buys at b:  Ann, Ben, Cleo will come, 0 left',
    'Dan buys at c:              sold out',
    '',
  ]);
});
