import { readdirSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { describe, expect, it } from 'vitest';
import type { Contents } from '../../../examples/seats/protocol.ts';
import { judge } from '../../../examples/seats/verdict.ts';
import { exampleForTests } from '../process/example.ts';

const start = exampleForTests('seats', 'child');

describe('the seats example', () => {
  it('loses no booking and fails no call during an upgrade and a rollback', { timeout: 300_000 }, async () => {
    const { ended, temporary } = start('--json');
    const { code, stdout, stderr } = await ended;
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    const lines = stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as Readonly<Record<string, unknown>>);
    const versions = lines.filter(({ event }) => event === 'restart').map(({ dataVersion }) => dataVersion);
    expect(versions).toEqual([1, 2, 2, 2, 1, 1]);
    const tooMany = (name: string) => lines.find(({ event, part }) => event === 'calls' && part === name)?.['tooMany'];
    expect([tooMany('before'), tooMany('after')]).toEqual([0, 0]);
    expect(tooMany('between')).toBeGreaterThan(0);
    expect(lines.at(-1)).toMatchObject({ event: 'end', errors: 0, changed: 0, areEqual: true });
    expect(lines.at(-1)?.['sold']).toBeGreaterThan(0);
    expect(readdirSync(temporary)).toEqual([]);
  });

  it('leaves no processes or files behind when interrupted during the upgrade', async () => {
    const { child, ended, temporary } = start();
    const lines = createInterface({ input: child.stdout! });
    lines.on('line', (line) => line.includes('a runs release 2') && child.kill('SIGINT'));
    expect(await ended).toMatchObject({ code: 130, stderr: '' });
    expect(readdirSync(temporary)).toEqual([]);
  });

  it('prints help for `--help`, and rejects an unknown option', async () => {
    expect(await start('--help').ended).toMatchObject({ code: 0, stdout: expect.stringContaining('Exit codes') });
    expect(await start('--fast').ended).toMatchObject({ code: 2, stderr: expect.stringContaining('--fast') });
  });
});

describe('the final check of the seats example', () => {
  const right: Contents = { taken: { A1: { user: 'ann', isSold: true } }, byUser: { ann: ['A1'] } };

  it.each<[string, Contents]>([
    ['is free', { taken: {}, byUser: {} }],
    ['is only held', { ...right, taken: { A1: { user: 'ann', isSold: false } } }],
    ['has another owner', { ...right, taken: { A1: { user: 'bob', isSold: true } } }],
    ['is not in the index', { ...right, byUser: { ann: [] } }],
  ])('finds a sold seat that %s on one member', (_, wrong) => {
    expect(judge([{ seat: 'A1', user: 'ann' }], [right, right, wrong])).toEqual({
      sold: 1,
      changed: 1,
      areEqual: false,
    });
  });
});
