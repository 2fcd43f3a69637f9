import { expect, it } from 'vitest';
import { defineState } from '../../../../src/entries/state.ts';
import { collections, type WritableStore } from '../../../../src/services/coordination/embedded/rows.ts';
import { storeState } from '../../../../src/services/coordination/embedded/state.ts';
import { RevisionWriter } from '../../../../src/services/coordination/embedded/write.ts';
import { StateLog } from '../../../replication/state/state-log.ts';

type Call = readonly [name: string, ...args: unknown[]];

/** Opens a store in which the key `a` belongs to the lease `7`. Its command `bug` runs the given function. */
function open(bug: (store: WritableStore) => unknown): StateLog {
  const commands = { ...storeState.commands, bug: (store: WritableStore) => void bug(store) };
  const log = new StateLog(defineState(collections, commands, storeState.queries));
  log.all(['grant', 1000, '7'], ['put', 'a', '1', '7']);
  return log;
}

const broken = (name: string): object => ({
  code: 'invariant-broken',
  message: expect.stringContaining(name) as string,
});

it.each<[string, Call, (store: WritableStore) => unknown]>([
  ['no key belongs to an ended lease', ['put', 'a', '2'], (store) => store.leaseNumbers.delete('7')],
  ['no key belongs to an ended lease', ['remove', 'a'], (store) => store.leaseNumbers.delete('7')],
  ['the revision of a key never falls', ['put', 'a', '2'], (store) => store.rows.set('a', ['1', 2, 9, 1, '7'])],
  ['each lease has one sequence number', ['revoke', '7'], (store) => store.leases.set(9, ['7', 1000])],
  ['the sequence number of a lease is never reused', ['grant', 1000, '8'], (store) => store.grants.add(-1)],
])('a damaged store asserts "%s", and refuses %j', (name, call, bug) => {
  const log = open(bug);
  log.call('bug');
  const before = log.query('size');
  expect(log.all(call)).toMatchObject([broken(name)]);
  expect(log.query('size')).toEqual(before);
});

it('two writers cannot commit the same revision', () => {
  const log = open((store) => {
    const writers = [new RevisionWriter(store), new RevisionWriter(store)];
    for (const writer of writers) writer.put('b', '1', '');
    for (const writer of writers) writer.commit();
  });
  expect(log.all(['bug'])).toMatchObject([broken('each revision follows the previous one')]);
});
