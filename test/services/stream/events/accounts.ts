import { Aggregate, type AggregateOptions, type StreamEngine, type Streams } from '../../../../src/entries/stream.ts';
import type { World } from '../world.ts';

export interface BalanceChanged {
  readonly by: number;
}

export interface Account {
  balance: number;
}

export const accountsIn = (streams: Streams) =>
  streams.stream<BalanceChanged>('accounts', { versioned: true, partitions: 4 });

/** A bank account aggregate. A command is a list of amounts, and `evolve` mutates the state in place. */
export function bankOf(
  streams: Streams,
  more: Partial<AggregateOptions<Account, readonly number[], BalanceChanged>> = {},
) {
  return new Aggregate(accountsIn(streams), {
    initial: (): Account => ({ balance: 0 }),
    decide(amounts: readonly number[], { balance }) {
      if (amounts.reduce((sum, by) => sum + by, balance) < 0) throw new RangeError('overdrawn');
      return amounts.map((by) => ({ by }));
    },
    evolve(account, { by }) {
      account.balance += by;
      return account;
    },
    ...more,
  });
}

/** Opens streams that count the records read by key. `take` returns the count and resets it. */
export function withReadCounter(world: World): { readonly streams: Streams; readonly take: () => number } {
  let count = 0;
  const readKey: StreamEngine['readKey'] = async (stream, request) => {
    const page = await world.engine.readKey(stream, request);
    count += page.records.length;
    return page;
  };
  return { streams: world.open({ readKey }), take: () => ([count, (count = 0)] as const)[0] };
}
