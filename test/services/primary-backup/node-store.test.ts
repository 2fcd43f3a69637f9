import { expect, it, vi } from 'vitest';
import { Reporter } from '../../../src/core/report.ts';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { initialState } from '../../../src/entries/primary-backup.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { RecordAccess } from '../../../src/services/primary-backup/node-store.ts';

const record = { epoch: 1, primary: 'a', inSync: ['a'], copies: 1, start: { term: 0, index: 0 }, ends: [] };

function openAccess() {
  const store = memoryStore();
  const clock = new VirtualClock();
  const onError = vi.fn();
  const access = new RecordAccess(
    { store, clock, reporter: new Reporter({ onError }), key: 'primary', storeTimeoutMs: 100 } as never,
    initialState({ id: 'a' }),
  );
  const write = (ifRevision: string) => access.run({ type: 'writeRecord', id: 1, record, ifRevision });
  return { store, clock, onError, access, write };
}

it('a second write at the same revision of the epoch record conflicts, without calling `onError`', async () => {
  const { write, onError } = openAccess();
  let revision = '0';
  for (let round = 0; round < 3; round++) {
    const answers = [await write(revision), await write(revision)];
    expect(answers).toMatchObject([{ type: 'record' }, { outcome: 'conflict' }]);
    ({ revision } = answers[0] as { revision: string });
  }
  expect(onError).not.toHaveBeenCalled();
});

it('a record write that times out has the outcome `unknown`', async () => {
  const { store, clock, write } = openAccess();
  vi.spyOn(store, 'put').mockReturnValue(new Promise(() => {}));
  const answer = write('0');
  await clock.run(100);
  expect(await answer).toMatchObject({ type: 'recordFailed', outcome: 'unknown' });
});

it('each outage of the store is reported once', async () => {
  const { store, onError, access } = openAccess();
  const get = vi.spyOn(store, 'get');
  for (const isDown of [true, true, false, true, true]) {
    if (isDown) get.mockRejectedValueOnce(new QuorateError('unavailable', 'down'));
    await access.run({ type: 'readRecord', id: 1 });
  }
  expect(onError).toHaveBeenCalledTimes(2);
});
