// A trimmed stream, a versioned one with an erased key, and groups with positions, a dead letter, a pause and a seek,
// on any engine.
import { FinalError } from 'quorate/stream';
import { holds, plain, same } from './tools.js';

const quiet = { onError: () => {} };

async function all(records) {
  const list = [];
  for await (const record of records) list.push(record);
  return list;
}

export async function makeStreams(streams, halfWay = () => {}) {
  const feed = streams.stream('feed', { partitions: 3, maxBytes: 1e9 });
  const events = streams.stream('events', { versioned: true });
  const records = (from) => [0, 1, 2, 3, 4, 5].map((n) => ({ id: `r${from + n}`, key: `k${n}`, data: from + n }));
  await feed.append(records(0));
  await feed.trim('end');
  await feed.append(records(6));
  const { end: middle } = await feed.status();
  await feed.append({ id: 'odd', key: 'Kovač 😀', data: { to: 'ann' }, headers: { 'a.b': 'x\ny' } });
  const mail = feed.consume(
    'mail',
    ({ id }) => (id === 'odd' ? Promise.reject(new FinalError('no address')) : null),
    quiet,
  );
  await mail.group.untilCaughtUp();
  await mail.close();
  await feed.group('audit').seek(middle);
  await feed.group('audit').pause();
  await halfWay();
  await feed.append(records(12));
  for (const key of ['ann', 'bob', 'ann'])
    await events.append([
      { key, data: 1 },
      { key, data: 2 },
    ]);
  await events.erase('bob');
  return plain({ middle, feed: await all(feed.read()), ann: await all(events.readKey('ann')) });
}

export async function checkStreams(streams, expected) {
  const feed = streams.stream('feed');
  const events = streams.stream('events');
  holds(await feed.status(), { partitions: 3, maxBytes: 1e9, versioned: false }, 'the definition');
  same(plain(await all(feed.read())), expected.feed, 'the records');
  same((await all(feed.read({ from: expected.middle }))).length, 7, 'the records after a stored position');
  same(plain(await all(events.readKey('ann'))), expected.ann, 'the records of a key');
  same((await events.append({ key: 'ann', data: 3 }, { expected: 4 })).version, 5, 'the next version');
  same(await events.append({ key: 'bob', data: 3 }).catch(({ code }) => code), 'erased', 'the erased key');
  holds(await feed.group('audit').status(), { isPaused: true, lag: 7 }, 'the paused group');
  holds(
    await feed.group('mail').deadLetters(),
    [{ id: 'odd', data: { to: 'ann' }, error: 'no address' }],
    'the dead letter',
  );

  const seen = [];
  const mail = feed.consume('mail', ({ id }) => seen.push(id), quiet);
  await mail.group.untilCaughtUp();
  await mail.replayDead();
  same(seen.sort(), ['odd', 'r12', 'r13', 'r14', 'r15', 'r16', 'r17'], 'what the group had left');
  const { position } = await feed.append({ key: 'k0', data: 0 });
  same(
    position.split(':')[1].split('.')[0],
    String(expected.feed.find(({ key }) => key === 'k0').partition),
    'the partition of a key',
  );
}

const bytesOf = (streams, name) => streams.stream(name, { format: 'bytes', partitions: 1, maxBytes: 1e9 });

/** Since 0.3.0: records that are not UTF-8, that look like JSON, that are empty, and a tombstone. */
export async function makeBytes(streams, name = 'bytes') {
  const values = [Uint8Array.of(0, 255, 7), new TextEncoder().encode('{ "a": 1 }'), new Uint8Array(), null];
  await bytesOf(streams, name).append(values.map((data) => ({ key: 'ann', data })));
  return plain({ name, values });
}

export async function checkBytes(streams, { name, values }) {
  const found = (await all(bytesOf(streams, name).read())).map(({ data }) => data && Uint8Array.from(data));
  same(found, values, 'the binary records');
}
