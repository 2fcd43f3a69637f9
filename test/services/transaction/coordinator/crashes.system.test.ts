import { expect, it } from 'vitest';
import { RequestError } from '../../../../src/entries/host.ts';
import {
  FinalError,
  saga,
  TransactionOperator,
  type Branch,
  type Step,
  type StepContext,
} from '../../../../src/entries/transaction.ts';
import { budget } from '../../../support/budget.ts';
import { dyingStore, Scene } from './scene.ts';

/** A service that does each operation at most once, as with a fence, and whose answers may get lost. */
class Service {
  /** The amount and state of each branch. */
  readonly #branches = new Map<string, { amount: number; state: 'reserved' | 'done' | 'undone' }>();
  readonly runs: string[] = [];
  readonly late: string[] = [];
  loseAnswers = 0;

  get total(): number {
    return [...this.#branches.values()].reduce((sum, { amount, state }) => sum + (state === 'undone' ? 0 : amount), 0);
  }

  get reserved(): number {
    return [...this.#branches.values()].filter(({ state }) => state === 'reserved').length;
  }

  #answer(): void {
    if (this.loseAnswers-- > 0) throw new RequestError('timeout', 'no answer', { outcome: 'unknown' });
  }

  change(branch: string, amount: number, state: 'reserved' | 'done' = 'done'): void {
    this.runs.push(branch);
    const found = this.#branches.get(branch);
    if (found?.state === 'undone') {
      this.late.push(branch);
      throw new FinalError('it was undone before');
    }
    if (found === undefined) this.#branches.set(branch, { amount, state });
    this.#answer();
  }

  undo(branch: string): void {
    const found = this.#branches.get(branch) ?? { amount: 0 };
    if ('state' in found && found.state === 'done' && branch === 'hotel') throw new Error('confirmed, then cancelled');
    this.#branches.set(branch, { amount: found.amount, state: 'undone' });
    this.#answer();
  }

  confirm(branch: string): void {
    const found = this.#branches.get(branch);
    if (found === undefined || found.state === 'undone') throw new Error('confirmed, and not reserved');
    found.state = 'done';
    this.#answer();
  }
}

/** A trip: money moves, a hotel is reserved and confirmed, and the last step may be refused. */
function trip(service: Service, isRefused: boolean) {
  const hotel: Branch<string> = {
    run: ({ branch }) => {
      service.change(branch, 0, 'reserved');
      return 'room 7';
    },
    confirm: ({ branch }) => service.confirm(branch),
    cancel: ({ branch }) => service.undo(branch),
  };
  const move = (amount: number) =>
    [
      ({ branch }: StepContext) => service.change(branch, amount),
      { undo: (_: unknown, { branch }: StepContext) => service.undo(branch) },
    ] as const;
  return saga('trip', async (step: Step) => {
    await step('debit', ...move(-5));
    const [room] = await Promise.all([step('hotel', hotel), step('credit', ...move(5))]);
    const mail = (): void => {
      if (isRefused) throw new FinalError('no such address');
    };
    await step('mail', mail, { undo() {} });
    return room;
  });
}

const timing = { leaseMs: 400, pollMs: 50 };

/**
 * Runs a series of processes that each crash after the given number of writes, then a final process that finishes the
 * transaction.
 */
async function runWithCrashes(
  isRefused: boolean,
  loseAnswers: number,
  crashes: readonly [number, boolean][],
  isAborted = false,
) {
  const scene = new Scene();
  const service = new Service();
  service.loseAnswers = loseAnswers;
  const kind = trip(service, isRefused);
  await scene.store.create({ id: 't1', name: 'trip', input: '{}', dueInMs: 0 });
  for (const [writes, isAnswered] of crashes) {
    scene.open([kind], { ...timing, store: dyingStore(scene.store, writes, isAnswered) });
    await scene.clock.run(1500);
  }
  if (isAborted) await new TransactionOperator(scene.store).abort('t1').catch(() => {}); // it may be too late
  const last = scene.open([kind], timing);
  const end = await scene.settle(last.result('t1')).then(
    (room) => `committed ${String(room)}`,
    (error: { readonly code: string }) => error.code,
  );
  await scene.settle(last.close());
  return { end, service, steps: (await scene.store.get('t1'))!.steps };
}

const cases = [false, true].flatMap((isRefused) => [0, 3].map((lost) => [isRefused, lost] as const));

it.each(cases)(
  'a saga is atomic despite crashes between any two writes (refused: %s, lost responses: %i)',
  async (isRefused, lost) => {
    for (let first = 1; first <= 8; first++) {
      for (const second of budget([0, 2], [0, 1, 2, 3, 4])) {
        for (const isAnswered of [false, true]) {
          const crashes = [first, ...(second === 0 ? [] : [second])].map(
            (writes) => [writes, isAnswered] as [number, boolean],
          );
          const { end, service } = await runWithCrashes(isRefused, lost, crashes);
          const found = { crashes, end, total: service.total, reserved: service.reserved, late: service.late };
          const expected = isRefused ? 'transaction-aborted' : 'committed room 7';
          expect(found).toEqual({ crashes, end: expected, total: 0, reserved: 0, late: [] });
        }
      }
    }
  },
);

it('a saga runs a step again only if its result was not stored', async () => {
  for (let writes = 1; writes <= 6; writes++) {
    const stored = await runWithCrashes(false, 0, [[writes, true]]);
    expect(stored.end).toBe('committed room 7');
    const repeated = stored.service.runs.filter((branch, at, all) => all.indexOf(branch) !== at);
    expect(repeated.length).toBeLessThanOrEqual(2); // the two parallel steps may both have been in flight
  }
});

it("an operator's abort after a crash at any point leaves the saga fully undone or committed", async () => {
  for (let writes = 1; writes <= 8; writes++) {
    for (const isAnswered of [false, true]) {
      const { end, service } = await runWithCrashes(false, 0, [[writes, isAnswered]], true);
      expect(['transaction-aborted', 'committed room 7']).toContain(end);
      expect({ writes, total: service.total, reserved: service.reserved }).toEqual({ writes, total: 0, reserved: 0 });
    }
  }
});
