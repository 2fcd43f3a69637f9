import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parseOptions } from '../../../examples/supervised/options.ts';
import { exampleForTests } from '../process/example.ts';

const start = exampleForTests('supervised', 'member');

describe('the supervised example', () => {
  it('rolls back a version that fails after a delay, without a failed call', { timeout: 180_000 }, async () => {
    const { ended, temporary } = start('--json', '--fails-after', '2');
    const { code, stdout, stderr } = await ended;
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    const lines = stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as Readonly<Record<string, unknown>>);
    expect(lines.find(({ event }) => event === 'summary')).toMatchObject({ phase: 'reverted', failed: 0, lost: 0 });
    expect(readdirSync(temporary)).toEqual([]);
  });

  it.each([
    [['--fails-after', '0'], 'It must be a whole number from 1 to 600.'],
    [['now'], 'too many arguments'],
  ])('rejects the arguments %j', (args, message) => {
    expect(() => parseOptions(args)).toThrow(message);
  });
});
