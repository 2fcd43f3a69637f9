import { describe, expect, expectTypeOf, it } from 'vitest';
import { Aggregate, openMemoryProjection, upcasting } from '../../../../src/entries/stream.ts';
import { dataIn, World } from '../world.ts';

interface First {
  readonly type: 'paid';
  readonly euros: number;
}
interface Paid {
  readonly type: 'paid';
  readonly schemaVersion: 3;
  readonly cents: number;
  readonly currency: string;
}
type Event = Paid | { readonly type: 'closed' };

const OLD = upcasting<First>({ paid: [] });
const NEW = upcasting<Event>({
  paid: [({ euros }: First) => ({ cents: 100 * euros }), (old: { cents: number }) => ({ ...old, currency: 'EUR' })],
  closed: [],
});

const paid = (cents: number, currency = 'EUR'): Paid => ({ type: 'paid', schemaVersion: 3, cents, currency });
const oldIn = (world: World) => world.open().stream('s', { versioned: true, schema: OLD });
const newIn = (world: World) => world.open().stream('s', { versioned: true, schema: NEW });

describe('upcasting', () => {
  it('upcasts events for aggregates, projections and consumers without changing stored records', async () => {
    const world = new World();
    const stored = [{ type: 'paid', euros: 1 }, { type: 'paid', schemaVersion: 2, cents: 2 }, paid(3, 'USD')];
    const plain = world.open().stream('s', { versioned: true });
    await world.end(plain.append(stored.map((data) => ({ key: 'a', data }))));
    const stream = newIn(world);
    const rules = { initial: (): Event[] => [], evolve: (all: Event[], event: Event) => [...all, event] };
    const consumed: Event[] = [];
    await world.end(stream.consume('g', ({ data }) => consumed.push(data)).group.untilCaughtUp());
    const { state } = await world.end(new Aggregate(stream, { ...rules, decide: () => [] }).load('a'));
    const projection = await world.end(openMemoryProjection(stream, rules));
    for (const events of [consumed, state, projection.state])
      expect(events).toEqual([paid(100), paid(2), paid(3, 'USD')]);
    expect(await world.end(dataIn(plain.read()))).toEqual(stored);
  });

  it('lets a program read a new shape while it still writes the old one', async () => {
    const world = new World();
    type Second = Omit<Paid, 'schemaVersion' | 'currency'> & { readonly schemaVersion: 2 };
    const schema = upcasting<Second, First>({ paid: [({ euros }: First) => ({ cents: 100 * euros })] });
    const sums = new Aggregate(world.open().stream('s', { versioned: true, schema }), {
      initial: () => 0,
      decide: (euros: number) => ({ type: 'paid', euros }) as const,
      evolve: (sum, { cents }) => sum + cents,
    });
    const { state, events } = await world.end(sums.execute('a', 2));
    expectTypeOf(events).toEqualTypeOf<readonly Second[]>();
    expect(state).toBe(200);
    expect(await world.end(dataIn(oldIn(world).read()))).toEqual([{ type: 'paid', euros: 2 }]);
  });

  it.each<Event>([paid(1), { type: 'closed' }])(
    'makes an old program fail on the newer event %j instead of skipping it',
    async (data) => {
      const world = new World();
      await world.end(newIn(world).append({ key: 'a', data }));
      const stream = oldIn(world);
      const rules = { initial: () => 0, evolve: () => 1 };
      const error = { code: 'unknown-format' };
      await expect(world.end(new Aggregate(stream, { ...rules, decide: () => [] }).load('a'))).rejects.toMatchObject(
        error,
      );
      await expect(world.end(openMemoryProjection(stream, rules))).rejects.toMatchObject(error);
      await expect(world.end(stream.append({ key: 'a', data: data as never }))).rejects.toMatchObject(error);
      const old = stream.consume('g', () => {}, { maxAttempts: 1 });
      await world.run(10_000);
      expect(await world.end(old.group.status())).toMatchObject({ lag: 1, dead: 0 });
      await world.end(old.close());
      const consumed: Event[] = [];
      await world.end(
        newIn(world)
          .consume('g', ({ data }) => consumed.push(data))
          .group.untilCaughtUp(),
      );
      expect(consumed).toEqual([data]);
    },
  );

  it('rejects invalid upcasters and malformed events', async () => {
    // @ts-expect-error: a type is missing
    upcasting<Event>({ closed: [] });
    // @ts-expect-error: the event has upcasters, and no schemaVersion
    upcasting<First>({ paid: [() => ({ euros: 1 })] });
    const { validate } = NEW['~standard'];
    for (const value of [null, {}, { type: 'paid', schemaVersion: 0 }, { type: 'paid', schemaVersion: '2' }])
      expect(await validate(value)).toHaveProperty('issues');
    const forgetful = upcasting<Paid>({ paid: [() => undefined as never] });
    expect(() => forgetful['~standard'].validate({ type: 'paid' })).toThrow('must return the event');
  });

  it.each([
    ['returns null', () => null],
    ['is async', async () => ({})],
    ['rejects', () => Promise.reject(new Error('a bug'))],
  ])('refuses an upcaster that %s', (_, upcaster) => {
    const { validate } = upcasting<Paid>({ paid: [upcaster as never] })['~standard'];
    expect(() => validate({ type: 'paid' })).toThrow('must return the event');
  });

  it('checks the newest shape with a schema', async () => {
    const validate = (value: unknown) => ({ issues: [{ message: JSON.stringify(value) }] });
    const schema = upcasting<Paid>(
      { paid: [() => paid(1)] },
      { '~standard': { version: 1, vendor: 'test', validate } },
    );
    const { issues } = await schema['~standard'].validate({ type: 'paid' });
    expect(JSON.parse(issues![0]!.message)).toMatchObject({ cents: 1, schemaVersion: 2 });
  });
});
