import { expect, it } from 'vitest';
import { memoryStore } from '../../../src/entries/coordination.ts';

it("an entry's bytes are unaffected when the writer or a reader mutates its buffer", async () => {
  const store = memoryStore();
  const written = Buffer.from([1]);
  await store.put('a', written);
  written[0] = 2;
  const entry = (await store.get('a'))!;
  entry.bytes[0] = 3;
  expect(entry.bytes).toEqual(Uint8Array.of(1));
  await store.close();
});

it('an entry can be serialized with `JSON.stringify`', async () => {
  const store = memoryStore();
  const revision = await store.put('a', 'x');
  expect(JSON.parse(JSON.stringify(await store.get('a')))).toEqual({ key: 'a', text: 'x', revision: `${revision}` });
  await store.close();
});
