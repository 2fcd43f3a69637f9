import type { CoordinationStore } from '../../../src/entries/coordination.ts';
import { connectEtcd } from '../../../src/entries/coordination/etcd.ts';
import { connectStore } from '../../../src/entries/coordination/node.ts';
import { connectPostgres } from '../../../src/entries/coordination/postgres.ts';
import { defineState, map } from '../../../src/entries/state.ts';

export const KEY = 'tally/primary';

/** Counts the calls of each writer. */
export const tallyOf = (options: { version?: number; migrate?(): void }) =>
  defineState(
    { counts: map<string, number>() },
    {
      add({ counts }, writer: string) {
        const count = (counts.get(writer) ?? 0) + 1;
        counts.set(writer, count);
        return count;
      },
    },
    { get: ({ counts }, writer: string) => counts.get(writer) },
    options,
  );

export const tally = tallyOf({});

export interface TallyStoreLocation {
  readonly engine: 'etcd' | 'postgres' | 'embedded';
  readonly address: string;
}

/** The configuration passed to each member process. */
export interface ProcessSetup {
  readonly members: Record<string, string>;
  readonly folder: string;
  readonly store: TallyStoreLocation;
}

export function connectTo({ engine, address }: TallyStoreLocation): Promise<CoordinationStore> {
  const onError = (): void => {};
  if (engine === 'etcd') return connectEtcd({ endpoints: address, onError });
  if (engine === 'postgres') return connectPostgres({ url: address, onError });
  return connectStore({ members: { store: address }, onError });
}
