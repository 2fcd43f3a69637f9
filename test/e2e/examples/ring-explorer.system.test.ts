import { spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { KeyDistribution } from '../../../examples/ring-explorer/measure.ts';
import { isThorough } from '../../support/budget.ts';
import { bundledForTests } from '../process/bundle.ts';

const program = bundledForTests(['examples/ring-explorer/main.ts']);

let folder: string;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'quorate-ring-'));
});

afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

function explore(...args: readonly string[]): SpawnSyncReturns<string> {
  const svg = ['--svg', join(folder, 'ring.svg')];
  return spawnSync(process.execPath, [program('main'), ...svg, ...args], { encoding: 'utf8' });
}

describe('the ring explorer', () => {
  it('measures every algorithm, and draws a ring with the share of each node', () => {
    const { status, stdout } = explore('--nodes', '5', '--keys', '4000', '--points', '7', '--json');
    expect(status).toBe(0);
    const measured = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as KeyDistribution);
    expect(measured).toHaveLength(11);
    for (const { name, shares, peak, least, moved, extra } of measured) {
      expect(shares.reduce((sum, share) => sum + share, 0)).toBeCloseTo(1);
      expect([peak >= 1, least <= 1, moved >= extra]).toEqual([true, true, true]);
      // Jump consistent hashing can cheaply remove only its last node, and Maglev moves a few extra keys.
      if (name !== 'jump' && name !== 'Maglev') expect([name, extra]).toEqual([name, 0]);
    }
    const svg = readFileSync(join(folder, 'ring.svg'), 'utf8');
    expect(svg.match(/<line /g)).toHaveLength(5 * 7 + 1);
    expect(svg).toContain('>node-4</text>');
  });

  it.runIf(isThorough)('distributes keys differently but still evenly with another `--hash`', () => {
    const peaks = ['murmur3', 'xxhash'].map((hash) => {
      const { stdout } = explore('--nodes', '4', '--keys', '4000', '--hash', hash, '--json');
      const measured = stdout.trim().split('\n');
      return (JSON.parse(measured.find((line) => line.includes('"rendezvous"'))!) as KeyDistribution).peak;
    });
    expect(peaks[0]).not.toBe(peaks[1]);
    expect(Math.max(...peaks)).toBeLessThan(1.15);
  });

  it.runIf(isThorough)('prints a table and the path of the SVG', () => {
    const { status, stdout, stderr } = explore('--nodes', '3', '--keys', '300');
    expect(status).toBe(0);
    expect(stdout).toContain('300 keys on 3 nodes');
    expect(stdout).toMatch(/Maglev\s+│/);
    expect(stderr).toContain(`drawn in ${join(folder, 'ring.svg')}`);
  });

  it.runIf(isThorough)('exits with code 2 and explains an invalid option', () => {
    const { status, stderr } = explore('--nodes', '1');
    expect(status).toBe(2);
    expect(stderr).toContain('It must be a whole number from 2 to 1000.');
  });
});
