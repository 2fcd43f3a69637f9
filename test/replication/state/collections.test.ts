import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { counter, defineState, map, orderedMap, queue } from '../../../src/entries/state.ts';
import { ChangeLog } from '../../../src/replication/state/change-log.ts';
import { budget } from '../../support/budget.ts';
import { StateLog } from './state-log.ts';

type Step = readonly [target: string, action: string, key: string, value: number];

const everything = defineState(
  { map: map<string, number>(), ordered: orderedMap<string, number>(), queue: queue<number>(), counter: counter() },
  {
    /** Runs the steps, then throws if `fails` is set. */
    change(state, steps: readonly Step[], fails: boolean) {
      const results = steps.map(([target, action, key, value]) => {
        switch (target) {
          case 'queue':
            return action === 'set' ? state.queue.push(value) : state.queue.shift();
          case 'counter':
            return state.counter.add(value);
          default: {
            const entries = target === 'map' ? state.map : state.ordered;
            return action === 'set' ? entries.set(key, value) : entries.delete(key);
          }
        }
      });
      if (fails) throw new Error('given up');
      return results.map((result) => result ?? null);
    },
  },
  {
    all: (state) => ({
      map: [...state.map],
      ordered: [...state.ordered],
      queue: [...state.queue],
      next: state.queue.peek() ?? null,
      counter: state.counter.value,
      sizes: [state.map.size, state.ordered.size, state.queue.size],
    }),
  },
);

/** A reference model built on native JavaScript collections. */
class ReferenceModel {
  map = new Map<string, number>();
  ordered = new Map<string, number>();
  queue: number[] = [];
  counter = 0;

  change(steps: readonly Step[]): unknown[] {
    return steps.map(([target, action, key, value]): unknown => {
      if (target === 'queue') return (action === 'set' ? void this.queue.push(value) : this.queue.shift()) ?? null;
      if (target === 'counter') return (this.counter += value);
      const entries = target === 'map' ? this.map : this.ordered;
      return action === 'set' ? (entries.set(key, value), null) : entries.delete(key);
    });
  }

  all(): unknown {
    return {
      map: [...this.map],
      ordered: [...this.ordered].sort(([a], [b]) => (a < b ? -1 : 1)),
      queue: this.queue,
      next: this.queue[0] ?? null,
      counter: this.counter,
      sizes: [this.map.size, this.ordered.size, this.queue.length],
    };
  }
}

const step: fc.Arbitrary<Step> = fc.tuple(
  fc.constantFrom('map', 'ordered', 'queue', 'counter'),
  fc.constantFrom('set', 'set', 'delete'),
  fc.constantFrom('a', 'b', 'c', 'd', 'e'),
  fc.nat(9),
);
const command = fc.record({ steps: fc.array(step, { maxLength: 8 }), fails: fc.boolean() });

describe('collections', () => {
  it('match native collections through random commands, rollbacks and snapshot restores', async () => {
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 20 }), fc.nat(19), async (commands, at) => {
        const [log, model] = [new StateLog(everything), new ReferenceModel()];
        const restored: Promise<StateLog>[] = [];
        let then: unknown;
        for (const [i, { steps, fails }] of commands.entries()) {
          if (i === at) restored.push(log.restored()); // the snapshot is read while commands continue
          if (i === at) then = structuredClone(model.all());
          if (fails) expect(() => log.call('change', steps, true)).toThrow('given up');
          else expect(log.call('change', steps, false)).toEqual(model.change(steps));
          expect(log.query('all')).toEqual(model.all());
        }
        for (const other of await Promise.all(restored)) expect(other.query('all')).toEqual(then);
        expect((await log.restored()).query('all')).toEqual(model.all());
      }),
      { numRuns: budget(50, 300) },
    );
  });

  it('can be modified during iteration, which visits only the original entries', () => {
    const state = defineState(
      { map: map<number, number>(), ordered: orderedMap<number, number>() },
      {
        fill: (all) => [all.map, all.ordered].forEach((one) => [1, 2, 3].forEach((key) => one.set(key, key))),
        double(all) {
          for (const one of [all.map, all.ordered]) {
            for (const [key, value] of one) {
              one.delete(key);
              one.set(key + 3, value);
            }
          }
          return [[...all.map], [...all.ordered]];
        },
      },
    );
    const log = new StateLog(state);
    log.call('fill');
    expect(log.call('double')).toEqual([[[4, 1], [5, 2], [6, 3]], [[4, 1], [5, 2], [6, 3]]]); // prettier-ignore
  });

  it('support range and reverse iteration on ordered maps', () => {
    const state = defineState(
      { ordered: orderedMap<string, number>() },
      { put: ({ ordered }, keys: readonly string[]) => keys.forEach((key, i) => ordered.set(key, i)) },
      {
        keys: ({ ordered }, from: string, to: string) => [...ordered.keys({ from, to })],
        last: ({ ordered }) => [...ordered.entries({ reverse: true })][0],
      },
    );
    const log = new StateLog(state);
    log.call('put', ['b/2', 'a/1', 'b/1', 'c/1']);
    expect(log.query('keys', 'b/', 'b0')).toEqual(['b/1', 'b/2']);
    expect(log.query('last')).toEqual(['c/1', 3]);
  });

  it('reject invalid keys and counter overflow', () => {
    const state = defineState(
      { map: map<number, number>(), counter: counter() },
      { set: (all, key: number) => all.map.set(key, 1), add: (all, amount: number) => all.counter.add(amount) },
    );
    const log = new StateLog(state);
    expect(() => log.call('set', { a: 1 })).toThrow(
      'the key is an object; it must be a string, a finite number, or an array of these',
    );
    log.call('add', Number.MAX_SAFE_INTEGER);
    expect(() => log.call('add', 1)).toThrow('the sum of a counter');
    expect(log.call('add', -1)).toBe(Number.MAX_SAFE_INTEGER - 1);
  });
});

const allCollections = defineState(
  { plain: map(), ordered: orderedMap(), line: queue(), sum: counter() },
  {
    put({ plain, ordered, line }, key: string) {
      plain.set(key, { list: [] });
      ordered.set(key, { list: [] });
      line.push({ list: [] });
    },
  },
  {
    sizes: ({ plain, ordered, line }) => [plain.size, ordered.size, line.size],
    frozen: ({ plain, ordered, line }) => ({
      plain: Object.isFrozen(plain.get('k')),
      ordered: Object.isFrozen(ordered.get('k')),
      line: Object.isFrozen(line.peek()),
    }),
    change(all, name: 'plain', method: string, argument: unknown) {
      Reflect.apply(Reflect.get(all[name], method) as () => unknown, all[name], [argument]);
    },
  },
);

it.each([
  ['delete', 'plain', 'k'],
  ['delete', 'ordered', 'k'],
  ['shift', 'line', null],
  ['push', 'line', 1],
  ['add', 'sum', 1],
])('a query cannot call `%s` on the collection `%s`', (method, name, argument) => {
  const log = new StateLog(allCollections);
  log.call('put', 'k');
  expect(() => log.query('change', name, method, argument)).toThrow('no command is under way');
});

it('changes are rejected as soon as a command returns, even before it commits', () => {
  const changes = new ChangeLog();
  changes.during(() => changes.requireOpen());
  expect(() => changes.requireOpen()).toThrow('no command is under way');
});

describe('a snapshot', () => {
  it.each(['plain', 'ordered', 'line'])('restores values as frozen in the collection `%s`', async (name) => {
    const log = new StateLog(allCollections);
    log.call('put', 'k');
    expect((await log.restored()).query('frozen')).toMatchObject({ [name]: true });
  });

  it("replaces all of a member's existing data on restore", async () => {
    const [behind, ahead] = [new StateLog(allCollections), new StateLog(allCollections)];
    behind.call('put', 'gone');
    ahead.call('put', 'k');
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield* ahead.machine.snapshot();
    }
    await behind.machine.restore(chunks());
    expect(behind.query('sizes')).toEqual([1, 1, 1]);
  });
});
