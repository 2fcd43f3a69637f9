import { expect, it, vi } from 'vitest';
import { defineState, map, queue, schedule, type CommandState } from '../../../src/entries/state.ts';
import { combineStates } from '../../../src/replication/state/combine.ts';
import { Store } from '../../../src/replication/state/store.ts';

const collections = {
  values: map<string, { name: string; note: null; bytes: Uint8Array } | number>(),
  later: schedule(),
};
type Command = (state: CommandState<typeof collections>) => unknown;

/** Runs one command on an empty state. */
function run(command: Command) {
  const warn = vi.fn();
  const store = new Store(defineState(collections, { run: (state) => void command(state) }), warn);
  store.scheduler.isAvailable = true;
  return { store, warn, result: store.run({ name: 'run', args: [] }, 1, 1000) };
}

it.each<[string, Command, string]>([
  ['a Date as expiry', ({ values }) => values.set('a', 1, new Date(5000) as never), 'invalid-option'],
  ['an expiry at NaN', ({ values }) => values.set('a', 1, { expiresAt: NaN }), 'invalid-option'],
  ['a read without a key', ({ values }) => values.get(undefined as never), 'invalid-key'],
  ['a deletion without a key', ({ values }) => values.delete(null as never), 'invalid-key'],
])('a command is refused for %s', (_, command, code) => {
  expect(run(command).result).toMatchObject({ error: { code } });
});

it('`restoredFromBackup` is called for each combined state, with its own collections', () => {
  const seen: unknown[] = [];
  const part = (name: string) => ({
    ...defineState({ [name]: map<string, number>() }, { run() {} }),
    restoredFromBackup: (state: object, index: number) => void seen.push([name, name in state, index]),
  });
  new Store(combineStates(part('own'), { jobs: part('jobs'), sagas: part('sagas') }), null).restoredFromBackup(
    500,
    1000,
  );
  expect(seen).toEqual(['own', 'jobs', 'sagas'].map((name) => [name, true, 500]));
});

it('a scheduled call drops trailing `undefined` arguments', () => {
  const { store } = run(({ later }) => later.add('run', [1, null, undefined] as never, { delayMs: 5 }));
  expect(store.changes.during(() => store.scheduler.takeNext())?.args).toEqual([1, null]);
});

it('an in-place change to nested bytes refuses the command', () => {
  const { result } = run(({ values }) => {
    values.set('a', { name: 'ann', note: null, bytes: Uint8Array.of(1) });
    (values.get('a') as { bytes: Uint8Array }).bytes.fill(2);
  });
  expect(result).toMatchObject({ error: { code: 'read-only' } });
});

it('a `ReferenceError` in a command is reported as `function-failed`', () => {
  const { warn } = run(() => {
    throw new ReferenceError('x is not defined');
  });
  expect(warn.mock.calls).toMatchObject([[{ code: 'function-failed' }]]);
});

it('a migration fails if it leaves data in a collection whose kind has changed', () => {
  const store = new Store(defineState({ moved: queue(), left: queue() }, {}), null);
  store.collection('dropped', 'map').load(['a', 1]);
  store.collection('moved', 'map');
  expect(store.migrate('migrate', 1, 1, 0)).toBeUndefined();
  store.collection('left', 'map').load(['a', 1]);
  expect(store.migrate('migrate', 1, 2, 0)).toMatchObject({
    error: { message: expect.stringContaining('the map left') },
  });
});
