import {
  counter,
  defineState,
  expiresAt,
  map,
  orderedMap,
  type AnyState,
  type VersionOptions,
} from '../../../src/entries/state.ts';
import type { TestCluster } from '../../../src/entries/state/testing.ts';
import { ids } from './cluster.ts';

export const stateV1 = defineState(
  { seats: map<string, string>(), migrations: counter() },
  { book: ({ seats }, seat: string, user: string, ttlMs?: number) => seats.set(seat, user, { ttlMs }) },
  { ownerOf: ({ seats }, seat: string) => seats.get(seat), migrations: ({ migrations }) => migrations.value },
);

export const collections = { seats: orderedMap<string, { user: string }>(), migrations: counter() };

export const migrations: VersionOptions<typeof collections> = {
  migrate(state, _, collection) {
    const old = collection('seats', map<string, string>());
    for (const [seat, user] of old) {
      state.seats.set(seat, { user }, { expiresAt: expiresAt(old, seat) });
      old.delete(seat);
    }
    state.migrations.add();
  },
  revert({ seats }, _, collection) {
    for (const [seat, { user }] of seats) {
      collection('seats', map<string, string>()).set(seat, user);
      seats.delete(seat);
    }
  },
};

export const stateV2With = (options: VersionOptions<typeof collections>) =>
  defineState(
    collections,
    { book: ({ seats }, seat: string, user: string) => seats.set(seat, { user }) },
    { ownerOf: ({ seats }, seat: string) => seats.get(seat)?.user, migrations: ({ migrations }) => migrations.value },
    { version: 2, ...options },
  );

export const stateV2 = stateV2With(migrations);

export type Cluster = TestCluster<typeof stateV1>;

export async function deploy(cluster: Cluster, id: string, definition: AnyState): Promise<void> {
  await cluster.crash(id);
  await cluster.restart(id, definition);
  await cluster.advance(1000);
}

export const dataVersions = (cluster: Cluster) =>
  ids.map((id) => cluster.member(id).replica.status().state.dataVersion).join();
