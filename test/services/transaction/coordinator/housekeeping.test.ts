import { expect, it, vi } from 'vitest';
import { Housekeeping } from '../../../../src/services/transaction/coordinator/housekeeping.ts';
import type { CoordinatorSettings } from '../../../../src/services/transaction/coordinator/options.ts';
import type { AnySaga } from '../../../../src/services/transaction/coordinator/saga.ts';
import { Registrations } from '../../../../src/services/transaction/coordinator/workers.ts';

const OPENED_AT = 50_000;

function setup({ isWorker = true } = {}) {
  const store = { clean: vi.fn(async () => 0), overdueNames: vi.fn(async () => ['refund']) };
  const [report, clock, sagas] = [{ missing: vi.fn() }, { now: () => OPENED_AT }, new Registrations()];
  if (isWorker) sagas.add([{ definition: { name: 'order', options: {} } as AnySaga }]);
  const settings = { store, report, clock, keepMs: 9000, leaseMs: 300 };
  const housekeeping = new Housekeeping(settings as unknown as CoordinatorSettings, sagas);
  /** Polls at a time since opening, and returns the missing sagas. */
  const poll = (ms: number) => housekeeping.runIfDue(OPENED_AT + ms).then(() => housekeeping.missingSagas);
  return { store, report, poll };
}

it.each([true, false])('old transactions are deleted only by a worker (%s)', async (isWorker) => {
  const { store, poll } = setup({ isWorker });
  await poll(0);
  expect(store.clean.mock.calls).toEqual(isWorker ? [[9000, 1000]] : []);
});

it('old transactions are deleted at each poll while batches are full, and then once a minute', async () => {
  const { store, poll } = setup();
  store.clean.mockResolvedValueOnce(1000).mockResolvedValueOnce(999);
  for (const ms of [0, 1, 2, 60_000]) await poll(ms);
  expect(store.clean).toHaveBeenCalledTimes(2);
  await poll(60_001);
  expect(store.clean).toHaveBeenCalledTimes(3);
});

it('a failed deletion is not repeated at the next poll', async () => {
  const { store, poll } = setup();
  store.clean.mockRejectedValue(new Error('down'));
  await expect(poll(0)).rejects.toThrow();
  await poll(1);
  expect(store.clean).toHaveBeenCalledOnce();
});

it('no saga counts as missing in the first minute', async () => {
  const { poll } = setup();
  expect([await poll(0), await poll(60_000)]).toEqual([[], ['refund']]);
});

it('a missing saga or version is reported once each time that it becomes overdue', async () => {
  const { store, report, poll } = setup();
  const names = ['order', 'order~v2', 'refund'];
  const reports: number[] = [];
  for (const [minute, overdue] of [names, names, ['refund'], names].entries()) {
    store.overdueNames.mockResolvedValue(overdue);
    await poll((minute + 1) * 60_000);
    reports.push(report.missing.mock.calls.length);
  }
  expect(reports).toEqual([2, 2, 2, 3]);
  expect(store.overdueNames).toHaveBeenLastCalledWith(300);
});
