import { expect, it, vi } from 'vitest';
import { readAnswer } from '../../../../src/services/coordination/etcd/responses.ts';
import { EtcdKeyCodec } from '../../../../src/services/coordination/etcd/keys.ts';
import {
  verifyCheckpoint,
  readCheckpoint,
  checkpointOf,
} from '../../../../src/services/coordination/etcd/history-checkpoint.ts';

const { signal } = new AbortController();
const header = { revision: '9' };
const newest = { key: btoa('a'), value: btoa('v'), mod_revision: '7' };
const first = { header, count: '3', kvs: [newest] };

function open() {
  const read = vi.fn(async ({ decode }: { decode: (answer: object) => unknown }) => decode(first));
  return { read, watched: { client: { read } as never, keys: new EtcdKeyCodec(''), prefix: '' } };
}

it("a watch's initial checkpoint detects a different key count or a different newest entry", async () => {
  const { isSame } = await readCheckpoint(open().watched, signal);
  const others = ['key', 'value', 'mod_revision'].map((field) => ({ ...first, kvs: [{ ...newest, [field]: '8' }] }));
  expect([first, { ...first, count: '2' }, ...others].filter(isSame)).toEqual([first]);
});

it("a watch's checkpoint after a put does not match a different value at the same revision", () => {
  const { watched } = open();
  const { isSame } = checkpointOf(watched, { type: 'put', entry: watched.keys.entry(newest) });
  expect([first, { header, kvs: [{ ...newest, value: btoa('w') }] }].map(isSame)).toEqual([true, false]);
});

it("a watch's checkpoint after a delete matches only if the key existed at the previous revision", () => {
  const { range, isSame } = checkpointOf(open().watched, { type: 'delete', key: 'a', revision: 8n });
  expect(range).toEqual({ key: newest.key, revision: '7' });
  expect([first, { header }].map(isSame)).toEqual([true, false]);
});

it.each([
  ['has been compacted', { range: { revision: '9' } }],
  ['is a future revision', { code: 'went-back' }],
  ['no leader', { code: 'unavailable' }],
])('`verifyCheckpoint` handles the etcd error "%s" with the result %j', async (message, result) => {
  const { watched, read } = open();
  read.mockImplementationOnce(async () =>
    readAnswer(JSON.stringify({ code: 11, message }), 400, '', () => expect.unreachable()),
  );
  const confirming = verifyCheckpoint(watched, { range: {}, isSame: () => true }, signal);
  expect(await confirming.catch((error: unknown) => error)).toMatchObject(result);
});
