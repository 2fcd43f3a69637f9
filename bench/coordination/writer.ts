// A process that makes one put at a time.
import type { CoordinationStore } from 'quorate/coordination';
import { connectPostgres } from 'quorate/coordination/postgres';
import { answer } from '../child.ts';

export interface Puts {
  readonly url: string;
  readonly value: string;
  readonly count: number;
}

let store: CoordinationStore | undefined;

answer(async ({ url, value, count }: Puts) => {
  store ??= await connectPostgres({ url });
  for (let done = 0; done < count; done++) await store.put(`${process.pid}/${done % 1000}`, value);
});
