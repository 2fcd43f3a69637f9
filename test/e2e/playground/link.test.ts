import { describe, expect, it } from 'vitest';
import type { TimedAction } from '../../../examples/playground/cluster/actions.ts';
import { formatLink, parseLink } from '../../../examples/playground/cluster/link.ts';
import { Run } from '../../../examples/playground/cluster/run.ts';

const actions: readonly TimedAction[] = [
  { at: 220, action: { type: 'stop', node: 'n2' } },
  {
    at: 300.125,
    action: {
      type: 'cut',
      links: [
        ['n1', 'n3'],
        ['n1', 'n4'],
      ],
    },
  },
  { at: 400, action: { type: 'write', node: 'n3' } },
  { at: 450, action: { type: 'lose', percent: 25 } },
  { at: 450, action: { type: 'start', node: 'n2' } },
  { at: 600, action: { type: 'add', node: 'n6' } },
];

describe('a shareable playground link', () => {
  it('round-trips the seed, server count, end time and actions', () => {
    const text = formatLink({ seed: 7, size: 5, actions }, 800);
    expect(text).toBe(
      'seed=7&servers=5&end=800&do=220-stop-2,300.125-cut-1.3-1.4,400-write-3,450-lose-25,450-start-2,600-add-6',
    );
    expect(parseLink(text)).toEqual({ seed: 7, size: 5, end: 800, actions });
  });

  it('reproduces the same run when opened', () => {
    const run = new Run({ seed: 7, size: 5, actions });
    for (let ms = 0; ms <= 800; ms += 1.7) run.goTo(ms); // in small steps, like animation frames
    run.goTo(800);
    const shown = Run.upTo(parseLink(formatLink(run, run.now))!);
    expect(shown.now).toBeLessThan(220);
    shown.goTo(800);
    expect(shown.cluster.simulation.trace).toBe(run.cluster.simulation.trace);
  });

  it.each([
    ['nothing', ''],
    ['no seed', 'servers=5&end=800'],
    ['too many servers', 'seed=1&servers=8&end=800'],
    ['an end time above the maximum', 'seed=1&servers=5&end=60001'],
    ['an unknown action', 'seed=1&servers=5&end=800&do=1-explode-2'],
    ['an unknown server', 'seed=1&servers=5&end=800&do=1-stop-n2'],
    ['a partition between a server and itself', 'seed=1&servers=5&end=800&do=1-cut-2.2'],
    ['a time that is not a multiple of the time step', 'seed=1&servers=5&end=800&do=1.1-stop-2'],
    ['actions out of chronological order', 'seed=1&servers=5&end=800&do=2-stop-2,1-start-2'],
    ['more than 500 actions', `seed=1&servers=5&end=800&do=${Array(501).fill('1-write-2').join()}`],
  ])('is rejected if it contains %s', (_, text) => {
    expect(parseLink(text)).toBeNull();
  });
});
