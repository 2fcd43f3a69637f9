import { describe, expect, it } from 'vitest';
import { listAt, openStoreClient, openStoreReplica } from '../../src/entries/coordination/embedded.ts';
import { openJobsClient, openJobsReplica } from '../../src/entries/jobs/embedded.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { memorySegmentFiles, openStreamsClient, openStreamsReplica } from '../../src/entries/stream/embedded.ts';
import { createTransport, type CustomTransport } from '../../src/entries/transport/custom.ts';

/** Each fits into a message, and together they fill several. */
const texts = Array.from({ length: 30 }, (_, i) => 'é'.repeat(i % 10 === 9 ? 20_000 : 4000));

/** The options of a member and of its client. */
function connected() {
  const nodes = new Map<string, CustomTransport>();
  for (const id of ['a', 'web'])
    nodes.set(
      id,
      createTransport({ id, maxMessageBytes: 99_000, send: (packet, to) => nodes.get(to.id)!.receive(packet) }),
    );
  return {
    member: { transport: nodes.get('a')!, journal: new MemoryJournal(), members: { a: null } },
    client: { transport: nodes.get('web')!, members: ['a'] },
  };
}

async function count(items: AsyncIterable<unknown>): Promise<number> {
  let found = 0;
  for await (const _ of items) found++;
  return found;
}

describe('with messages of 99,000 bytes', () => {
  it('a store lists keys and their changes', async () => {
    const { member, client } = connected();
    await using _ = await openStoreReplica(member);
    await using store = openStoreClient(client);
    const watch = store.watch('k/')[Symbol.asyncIterator]();
    await watch.next();
    await Promise.all(texts.map((text, i) => store.put(`k/${i}`, text)));
    const { entries, revision } = await store.list('k/');
    expect([entries.length, (await listAt(store, 'k/', revision)).entries.length]).toEqual([30, 30]);
    for (const _ of texts) expect((await watch.next()).value).toMatchObject({ type: 'put' });
    await watch.return?.();
  });

  it('jobs are added, listed, claimed and finished', async () => {
    const { member, client } = connected();
    await using local = await openJobsReplica(member);
    await using jobs = openJobsClient(client);
    const queue = jobs.queue<string, string>('echo');
    const added = await Promise.all(texts.map((text) => queue.add(text)));
    let page = await queue.list('waiting');
    const listed = [...page.jobs];
    while (page.next !== null) {
      page = await queue.list('waiting', { after: page.next });
      listed.push(...page.jobs);
    }
    expect(listed).toHaveLength(30);
    expect((await local.queue('echo').list('waiting')).jobs).toHaveLength(30);
    queue.work(({ input }) => input, { concurrency: 30 });
    expect(await Promise.all(added.map(({ id }) => queue.result(id)))).toEqual(texts);
  });

  it('a stream is written and read, also by key', async () => {
    const { member, client } = connected();
    await using _ = await openStreamsReplica({ ...member, files: memorySegmentFiles() });
    await using streams = openStreamsClient(client);
    const stream = streams.stream('texts', { versioned: true });
    await Promise.all(texts.map((data) => stream.append({ key: 'k', data })));
    expect([await count(stream.read()), await count(stream.readKey('k'))]).toEqual([30, 30]);
  });
});
